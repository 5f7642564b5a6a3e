FROM stand-in
COPY mysql.sh /usr/bin/mysql
COPY my.cnf /etc/
RUN ln -s mysql /usr/bin/mysqld && ln -s mysql /usr/bin/entrypoint && install -d -o 999 -g 999 /var/lib/mysql
USER 999:999
VOLUME /var/lib/mysql
ENTRYPOINT ["entrypoint"]
