FROM stand-in
RUN ln -s /opt/go /usr/local/go
ENV PATH=/opt/go/bin:$PATH GOCACHE=/opt/go-build GOPATH=/go GOTOOLCHAIN=local
