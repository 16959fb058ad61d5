/** The arguments of QEMU that connect serial ports and USB devices of the node to a guest. */
import { CodedError } from '../../../core/model/errors.ts';
import type { Device } from '../../../ports/devices.ts';

// Matches the path of a serial port. Devices are recognised by path because operators can set their
// `kind` freely. No matching path can inject an option (vm/no-option-injection).
const SERIAL_PORT = /^\/dev\/(tty\w+|pts\/\d+)$/;
const USB_DEVICE = /^\/dev\/bus\/usb\/\d+\/\d+$/;

/**
 * Returns the QEMU arguments for serial ports and USB devices. Throws `node_unsuitable` for any
 * other device.
 */
export function deviceArguments(devices: readonly Pick<Device, 'kind' | 'path'>[]): string[] {
  const hasUsb = devices.some(({ path }) => USB_DEVICE.test(path));
  const words = devices.flatMap(({ kind, path }, at) => {
    if (USB_DEVICE.test(path)) return ['-device', `usb-host,hostdevice=${path}`];
    if (SERIAL_PORT.test(path))
      return [
        ...['-chardev', `serial,id=port${at},path=${path}`],
        ...['-device', `pci-serial,chardev=port${at}`],
      ];
    throw new CodedError(
      'node_unsuitable',
      `device ${kind} is ${path}, but a virtual machine can use only serial ports and USB devices`,
    );
  });
  return hasUsb ? ['-device', 'qemu-xhci', ...words] : words;
}
