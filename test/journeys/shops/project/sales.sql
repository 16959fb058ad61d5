create table sales (shop text, id text primary key);
