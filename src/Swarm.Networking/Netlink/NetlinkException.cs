// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Swarm.Unix.Internal;

namespace Swarm.Networking.Netlink;

/// <summary>
/// The exception that is thrown when the kernel rejects a request or communication with it fails. The message includes the operation,
/// target and reason.
/// </summary>
public sealed class NetlinkException : IOException
{
    /// <summary>Creates an exception.</summary>
    /// <param name="errno">The Linux error number, greater than 0.</param>
    /// <param name="operation">The failed operation, phrased to follow "cannot", for example <c>add the IPVS service</c>.</param>
    /// <param name="target">The target of the operation, if any.</param>
    /// <param name="detail">The kernel's extended error message, if any.</param>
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

    /// <summary>Gets the target of the operation, or an empty string if there is none.</summary>
    public string Target { get; }

    /// <summary>Gets the kernel's extended error message, or an empty string if there is none.</summary>
    public string Detail { get; }

    private static string Reason(int errno, string detail)
    {
        string prefix = string.IsNullOrEmpty(detail) ? "" : detail + "; ";
        string advice = errno == Linux.EPERM ? ". Run as root, or with CAP_NET_ADMIN and, for namespaces, CAP_SYS_ADMIN" : "";
        return $"{prefix}{Marshal.GetPInvokeErrorMessage(errno)} (errno {errno}){advice}";
    }
}
