// SPDX-License-Identifier: Apache-2.0
#pragma warning disable CS1591, CA1401, CA1707 // These names come from libc; see its man pages.
using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Swarm.Unix.Internal;

/// <summary>
/// Holds all architecture-specific Linux kernel constants. Names match the kernel headers, and a test verifies the values against the x64
/// and arm64 headers.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ArchitectureConstants
{
    internal static readonly ArchitectureConstants X64 = new()
    {
        O_DIRECTORY = 0x10000,
        O_NOFOLLOW = 0x20000,
        SYS_getdents64 = 217,
        SYS_setgroups = 116,
        SYS_setresuid = 117,
        SYS_setresgid = 119,
    };

    internal static readonly ArchitectureConstants Arm64 = new()
    {
        O_DIRECTORY = 0x4000,
        O_NOFOLLOW = 0x8000,
        SYS_getdents64 = 61,
        SYS_setgroups = 159,
        SYS_setresuid = 147,
        SYS_setresgid = 149,
    };

    /// <summary>The constants for the current process architecture.</summary>
    public static readonly ArchitectureConstants Current = RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? Arm64 : X64;

    /// <summary>Gets a value indicating whether the constants are correct for this system.</summary>
    [SupportedOSPlatformGuard("linux")]
    public static bool IsSupported =>
        OperatingSystem.IsLinux() && RuntimeInformation.ProcessArchitecture is Architecture.X64 or Architecture.Arm64;

    public required int O_DIRECTORY { get; init; }

    public required int O_NOFOLLOW { get; init; }

    public required int SYS_getdents64 { get; init; }

    public required int SYS_setgroups { get; init; }

    public required int SYS_setresuid { get; init; }

    public required int SYS_setresgid { get; init; }
}
