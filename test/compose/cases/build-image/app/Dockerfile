FROM probe:1 AS release
ARG VERSION
ENV VERSION=$VERSION
COPY note /note
CMD ["probe", "cat /note"]

FROM release AS debug
ENV VERSION=debug
