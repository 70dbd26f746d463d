// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Swarm.Samples.Swarmctl;

/// <summary>Controls loading of the system root certificates, which cluster connections never use.</summary>
internal static partial class SystemRoots
{
    /// <summary>
    /// Prevents .NET from loading the system root certificates. On Linux, the first TLS connection reads several hundred files even if only
    /// a custom root is trusted, so call this before connecting.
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
