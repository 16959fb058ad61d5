modes: { start.sh: "755", key.txt: "600" }
