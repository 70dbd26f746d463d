// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Core;
using Swarm.Runtime.Docker;

namespace Swarmd;

/// <summary>The flags that decide what containers may do on this node.</summary>
internal static class IsolationFlags
{
    private static readonly Option<string[]> Runtimes = new("--allow-runtime")
    {
        Description = "Container runtime that tasks may select, such as runsc. Can be repeated",
        HelpName = "name",
    };

    private static readonly Option<string[]> Devices = new("--allow-device")
    {
        Description = "Device that tasks may share, such as /dev/fuse. Can be repeated",
        HelpName = "path",
    };

    private static readonly Option<bool> Privileged = new("--allow-privileged")
    {
        Description = "Allow privileged containers, which can take over this node",
    };

    private static readonly Option<string> DiskLimit = new("--sandbox-disk-limit")
    {
        Description = "Default disk limit for runs and sandboxes (0 for no limit). Default: 10g",
        HelpName = "size",
    };

    public static Option<string> ReservedFor { get; } =
        new("--reserved-for") { Description = "Run only tasks that request this name with --on-reserved-nodes", HelpName = "name" };

    public static IEnumerable<Option> All => [Runtimes, Devices, Privileged, DiskLimit, ReservedFor];

    public static void Apply(ParseResult parsed, DockerExecutorOptions docker)
    {
        // The builder rejects invalid values with messages that suit a command line.
        ServiceBuilder check = ServiceBuilder.Replicated("check");
        foreach (string name in parsed.GetValue(Runtimes) ?? [])
        {
            check.Container(c => c.Runtime(name));
            docker.AllowedRuntimes.Add(name);
        }

        foreach (string path in parsed.GetValue(Devices) ?? [])
        {
            if (path.Contains(':', StringComparison.Ordinal))
            {
                throw new SwarmException(SwarmErrorCode.InvalidArgument, $"--allow-device takes only a path, not \"{path}\".");
            }

            check.Container(c => c.Device(path));
            docker.AllowedDevices.Add(path);
        }

        docker.AllowPrivileged = parsed.GetValue(Privileged);
        if (parsed.GetValue(DiskLimit) is { } size)
        {
            check.Container(c => c.DiskLimit(size == "0" ? null : size));
            docker.SandboxDiskLimitBytes = SpecParser.ParseBytes(size);
        }
    }
}
