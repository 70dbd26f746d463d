// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Swarm.Samples.Swarmctl;

/// <summary>The root certificates of the operating system, which this program never trusts.</summary>
internal static partial class SystemRoots
{
    /// <summary>
    /// Prevents .NET from reading these certificates. On Linux, .NET reads several hundred files for the first TLS connection of a process,
    /// even if the program trusts only its own root. Call this method before that connection.
    /// </summary>
    public static void Ignore()
    {
        if (OperatingSystem.IsLinux())
        {
            // Environment.SetEnvironmentVariable does not change the variables that native libraries see.
            _ = SetVariable("SSL_CERT_FILE", "", overwrite: 1);
            _ = SetVariable("SSL_CERT_DIR", "", overwrite: 1);
        }
    }

    [SupportedOSPlatform("linux")]
    [LibraryImport("libc", EntryPoint = "setenv", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int SetVariable(string name, string value, int overwrite);
}
