// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Globalization;
using System.Reflection;
using Swarm.Unix.Internal;

namespace Swarm.Unix.Tests;

/// <summary>
/// Compares constants with an architecture's kernel headers. The C preprocessor evaluates them, so this needs neither a compiler nor a
/// machine of that architecture.
/// </summary>
internal static class KernelHeaders
{
    // The native headers are in Debian's linux-libc-dev package. Those for the other architecture are in linux-libc-dev-arm64-cross or
    // linux-libc-dev-amd64-cross.
    private static readonly string[][] X64 =
    [
        ["/usr/include/x86_64-linux-gnu", "/usr/include"],
        ["/usr/x86_64-linux-gnu/include"],
    ];
    private static readonly string[][] Arm64 =
    [
        ["/usr/include/aarch64-linux-gnu", "/usr/include"],
        ["/usr/aarch64-linux-gnu/include"],
    ];

    private static readonly string[] Headers =
    [
        "asm/errno.h",
        "asm/fcntl.h",
        "asm/ioctls.h",
        "asm/poll.h",
        "asm/socket.h",
        "asm/unistd.h",
        "linux/close_range.h",
        "linux/falloc.h",
        "linux/fcntl.h",
        "linux/fs.h",
        "linux/magic.h",
        "linux/mount.h",
        "linux/prctl.h",
        "linux/sched.h",
        "linux/stat.h",
        "linux/wait.h",
    ];

    /// <summary>Gets the constants of a type, or the properties of an object, with their values.</summary>
    public static IEnumerable<(string Name, long Value)> Constants(Type type) =>
        type.GetFields(BindingFlags.Public | BindingFlags.Static)
            .Where(static field => field.IsLiteral)
            .Select(static field => (field.Name, Convert.ToInt64(field.GetRawConstantValue(), CultureInfo.InvariantCulture)));

    /// <summary>Gets the constants for a CPU architecture.</summary>
    public static IEnumerable<(string Name, long Value)> Constants(ArchitectureConstants constants) =>
        typeof(ArchitectureConstants)
            .GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .Select(property => (property.Name, Convert.ToInt64(property.GetValue(constants), CultureInfo.InvariantCulture)));

    /// <summary>Returns a line for each constant that is missing from the headers or has a different value there.</summary>
    public static string FindDifferences(bool isArm64, IEnumerable<(string Name, long Value)> constants)
    {
        string[]? folders = (isArm64 ? Arm64 : X64).FirstOrDefault(static f => File.Exists(Path.Combine(f[0], "asm/unistd.h")));
        Assert.True(
            folders is not null,
            "The kernel headers are missing. Run: apt-get install cpp linux-libc-dev linux-libc-dev-arm64-cross"
        );
        var start = new ProcessStartInfo(
            "cpp",
            ["-P", "-nostdinc", isArm64 ? "-D__aarch64__" : "-D__x86_64__", .. folders.Select(f => "-I" + f)]
        )
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using Process preprocessor = Process.Start(start)!;
        Task<string> output = preprocessor.StandardOutput.ReadToEndAsync();
        Task<string> errors = preprocessor.StandardError.ReadToEndAsync();
        foreach (string header in Headers)
        {
            preprocessor.StandardInput.WriteLine($"#include <{header}>");
        }

        foreach ((string name, long value) in constants)
        {
            string macro = name.StartsWith("SYS_", StringComparison.Ordinal) ? "__NR_" + name[4..] : name;
            preprocessor.StandardInput.WriteLine(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"""
                    #if !defined({macro}) || ({macro}) != {value}
                    @different {name} is not {value}
                    #endif
                    """
                )
            );
        }

        preprocessor.StandardInput.Close();
        preprocessor.WaitForExit();
        Assert.Equal("", errors.Result);
        return string.Join('\n', output.Result.Split('\n').Where(static line => line.StartsWith("@different", StringComparison.Ordinal)));
    }
}
