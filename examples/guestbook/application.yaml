# The manifests of this folder as one application, which is updated and rolled back as a whole.
#
#   tendril apply -f examples/guestbook --wait
#   tendril logs guestbook
#   tendril history guestbook
#   tendril delete app guestbook
#
apiVersion: tendril/v1
kind: Application
metadata:
  name: guestbook
