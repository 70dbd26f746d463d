// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;

namespace Swarm.Networking.Netlink;

/// <summary>
/// The kernel rejected an operation, or communication with the kernel failed. The message contains the operation, its object and the
/// reason.
/// </summary>
public sealed class NetlinkException : IOException
{
    /// <summary>Creates an exception.</summary>
    /// <param name="errno">The Linux error number, greater than 0.</param>
    /// <param name="operation">
    /// The operation that failed, as in a message that starts with "cannot", for example <c>add the IPVS service</c>.
    /// </param>
    /// <param name="target">The object of the operation. Default: "".</param>
    /// <param name="detail">An additional message of the kernel. Default: "".</param>
    public NetlinkException(int errno, string operation, string target = "", string detail = "")
        : base($"cannot {operation}{(target is { Length: > 0 } ? " " + target : "")}: {Reason(errno, detail)}")
    {
        ArgumentException.ThrowIfNullOrEmpty(operation);
        ArgumentNullException.ThrowIfNull(target);
        ArgumentNullException.ThrowIfNull(detail);
        Errno = errno;
        Operation = operation;
        Target = target;
        Detail = detail;
    }

    /// <summary>The Linux error number, for example 1 (no permission), 2 (does not exist) or 17 (already exists).</summary>
    public int Errno { get; }

    /// <summary>The operation that failed.</summary>
    public string Operation { get; }

    /// <summary>The object of the operation. "" if the operation has no object.</summary>
    public string Target { get; }

    /// <summary>An additional message of the kernel. "" if there is none.</summary>
    public string Detail { get; }

    private static string Reason(int errno, string detail) =>
        $"{(detail is { Length: > 0 } ? detail + "; " : "")}{Marshal.GetPInvokeErrorMessage(errno)} (errno {errno})";
}
