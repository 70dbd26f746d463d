// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>Fails one operation.</summary>
#pragma warning disable CA1032, CA1064, RCS1194 // It never leaves the guest.
internal sealed class GuestException(GuestError code, string message) : Exception(message)
{
    public GuestError Code => code;

    public static GuestException FromErrno(string action, int errno, string advice = "")
    {
        GuestError code = errno switch
        {
            ENOENT => GuestError.NotFound,
            EPERM or EACCES => GuestError.PermissionDenied,
            EAGAIN or ENOMEM or EMFILE or ENOSPC or EDQUOT => GuestError.ResourceExhausted,
            _ => GuestError.InvalidArgument,
        };
        return new GuestException(code, $"cannot {action}: {Marshal.GetPInvokeErrorMessage(errno).ToLowerInvariant()}{advice}");
    }
}
