// SPDX-License-Identifier: Apache-2.0
#nullable disable warnings // The client's models have no nullable annotations, but almost all fields can be null.
using System.Globalization;
using Docker.DotNet.Models;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Guest;
using Swarm.Runtime.Docker.Containers;
using ContainerSpec = Swarm.Api.ContainerSpec;

namespace Swarm.Runtime.Docker.Guest;

/// <summary>Makes the guest a container's process 1, and tells it what Docker would have run instead.</summary>
internal static class GuestPlanner
{
    // The guest's two processes with two threads each, and the main program's reaper.
    private const int OwnPids = 5;
    private const int HostnameLength = 12;
    private const int SigTerm = 15;

    // Long enough to outlast a restart of the application, or an extension that is still on its way.
    private static readonly TimeSpan MinLease = TimeSpan.FromSeconds(30);

    public static readonly string[] EngineFiles = ["/etc/hostname", "/etc/hosts", "/etc/resolv.conf"];

    // What the guest needs to act as other users, and to restore their files. Docker and Podman grant all of these by default.
    private static readonly (string Name, int Bit)[] Capabilities =
    [
        ("CHOWN", 0),
        ("DAC_OVERRIDE", 1),
        ("FOWNER", 3),
        ("FSETID", 4),
        ("KILL", 5),
        ("SETGID", 6),
        ("SETUID", 7),
        ("SETPCAP", 8),
        ("SETFCAP", 31),
    ];

    public static TimeSpan GetLease(ClusterTask task)
    {
        TimeSpan lease = TaskSettings.GetLease(task) ?? TaskSettings.MaxTimeout;
        return lease > MinLease ? lease : MinLease;
    }

    public static void Apply(ClusterTask task, CreateContainerParameters create, ImageInspectResponse image, Mount guest)
    {
        ContainerSpec spec = task.Spec.Container;
        HostConfig host = create.HostConfig;
        if (task.Spec.LogDriver is not null)
        {
            throw new TaskControllerException("runs and sandboxes can't use a log driver. Read their output or logs through the client");
        }

        if (host.SecurityOpt?.Contains("no-new-privileges") == true)
        {
            CheckVolumes(task, host, image);
        }

        RunGuest(create, guest);
        create.Labels[ContainerLabels.Lease] = TaskSettings.IsSuspendable(task)
            ? ContainerLabels.NoLease
            : ((long)GetLease(task).TotalSeconds).ToString(CultureInfo.InvariantCulture);

        // The engine would create the directory for root.
        create.WorkingDir = host.ReadonlyRootfs || IsInMemory(spec) ? create.WorkingDir : "/";
        host.PidsLimit += OwnPids;
        string[] borrowed = [.. GetBorrowed(spec).Select(static capability => capability.Name)];
        host.CapAdd = [.. host.CapAdd ?? [], .. borrowed.Select(static name => $"CAP_{name}")];
        host.CapDrop = [.. (host.CapDrop ?? []).Where(name => !borrowed.Contains(Normalize(name)))];
        if (host.NetworkMode == "none")
        {
            // Without a network, the engine doesn't make the container's own name resolvable.
            create.Hostname ??= task.Id[..Math.Min(task.Id.Length, HostnameLength)];
            host.ExtraHosts = [.. host.ExtraHosts ?? [], $"{create.Hostname}:127.0.0.1"];
        }

        if (AllowedDomains.AppliesTo(task))
        {
            AddProxyVariables(create, image);
        }

        if (ContainerSettings.GetMemoryDirectories(spec) is { } directories)
        {
            // A full file system should fail a write before the container runs out of memory.
            string size = host.Memory > 0 ? $",size={host.Memory / 2}" : "";
            host.ReadonlyRootfs = true;
            host.Tmpfs = directories
                .Concat(image.Config?.Volumes?.Keys ?? [])
                .Select(static path => path.TrimEnd('/'))
                .Except(host.Mounts.Select(static mount => mount.Target.TrimEnd('/')))
                .ToDictionary(static path => path, _ => $"rw,exec,nosuid,nodev,mode=1777{size}");
        }
    }

    /// <summary>Makes the guest process 1, whatever the image says.</summary>
    public static void RunGuest(CreateContainerParameters create, Mount guest)
    {
        create.Entrypoint = [GuestProtocol.Executable];
        create.Cmd = ["init"];
        create.User = "0:0";
        create.Tty = false;
        create.OpenStdin = true;
        create.StopSignal = "SIGKILL";

        // The engine would run the check with the guest's privileges.
        create.Healthcheck = new HealthcheckConfig { Test = [ContainerBuilder.NoTest] };
        create.HostConfig.Init = false;
        create.HostConfig.LogConfig = new LogConfig { Type = "none" };
        create.HostConfig.Mounts = [.. create.HostConfig.Mounts ?? [], guest];
    }

    public static GuestSettings GetSettings(ClusterTask task, ImageInspectResponse image)
    {
        ContainerSpec spec = task.Spec.Container;
        IEnumerable<string> arguments = spec.Args.Count > 0 || spec.Command.Count > 0 ? spec.Args : image.Config?.Cmd ?? [];
        IEnumerable<string> entrypoint = spec.Command.Count > 0 ? spec.Command : image.Config?.Entrypoint ?? [];
        return new GuestSettings(
            Command: [.. entrypoint.SequenceEqual([""]) ? [] : entrypoint, .. arguments],
            User: spec.User.Length > 0 ? spec.User : image.Config?.User ?? "",
            Groups: [.. spec.Groups],
            Directory: spec.Dir.Length > 0 ? spec.Dir : "/" + image.Config?.WorkingDir?.TrimStart('/'),
            BorrowedCapabilities: GetBorrowed(spec).Sum(static capability => 1L << capability.Bit),
            HasHome: spec.Env.Concat(image.Config?.Env ?? [])
                .Any(static variable => variable.StartsWith("HOME=", StringComparison.Ordinal)),
            EngineFiles: [.. EngineFiles.Where(path => !spec.Mounts.Any(mount => path.StartsWith(mount.Target, StringComparison.Ordinal)))],
            GetLease(task),
            StopSignal: Signals.GetNumber(spec.StopSignal.Length > 0 ? spec.StopSignal : image.Config?.StopSignal ?? "") ?? SigTerm,
            HasProxy: AllowedDomains.AppliesTo(task)
        );
    }

    // The runtime reads /etc/passwd after mounting, and a named pipe there blocks it, so that the container can't be removed. Code could
    // leave one in a volume that is mounted on /etc, or that it moves there by replacing the volume's parent directory with a link.
    // Links in the image aren't followed. The image is trusted, since it could contain such a pipe itself.
    private static void CheckVolumes(ClusterTask task, HostConfig host, ImageInspectResponse image)
    {
        IEnumerable<Mount> writable = (host.Mounts ?? []).Where(static mount => mount.Type != "tmpfs" && mount.ReadOnly != true);
        IEnumerable<string> targets = TaskSettings.IsSuspendable(task)
            ? writable.Select(static mount => mount.Target).Concat(image.Config?.Volumes?.Keys ?? [])
            : writable.Where(static mount => !string.IsNullOrEmpty(mount.Source)).Select(static mount => mount.Target);
        string[] kept = [.. targets.Select(static target => target.TrimEnd('/'))];
        foreach (string path in kept)
        {
            string parent = path[..Math.Max(0, path.LastIndexOf('/'))];
            string? outer = kept.Where(other => path.StartsWith(other + "/", StringComparison.Ordinal)).MaxBy(static other => other.Length);
            if (path == "/etc" || (outer is not null && outer != parent))
            {
                string place = outer is null ? "there" : $"in a subdirectory of {outer}";
                throw new TaskControllerException(
                    $"untrusted code could use a writable volume at {path} to hang the engine. Don't mount it {place}, or call Trusted()"
                );
            }
        }
    }

    private static void AddProxyVariables(CreateContainerParameters create, ImageInspectResponse image)
    {
        if (create.HostConfig.NetworkMode != EgressPolicy.NoneText)
        {
            throw new TaskControllerException("a container that is limited to domains must have no network");
        }

        create.Env = ProxyVariables.AddTo(create.Env ?? [], image.Config?.Env ?? [], create.Hostname);
    }

    private static bool IsInMemory(ContainerSpec spec) => ContainerSettings.GetMemoryDirectories(spec) is not null;

    private static string Normalize(string capability)
    {
        string name = capability.ToUpperInvariant();
        return name.StartsWith("CAP_", StringComparison.Ordinal) ? name[4..] : name;
    }

    // The same precedence as Docker's: with ALL added, only named drops apply, and otherwise an addition wins.
    private static IEnumerable<(string Name, int Bit)> GetBorrowed(ContainerSpec spec)
    {
        string[] added = [.. spec.CapabilityAdd.Select(Normalize)];
        string[] dropped = [.. spec.CapabilityDrop.Select(Normalize)];
        return ContainerSettings.IsPrivileged(spec) ? [] : Capabilities.Where(capability => !IsGranted(capability.Name));

        bool IsGranted(string name) =>
            added.Contains("ALL") ? !dropped.Contains(name) : added.Contains(name) || !(dropped.Contains(name) || dropped.Contains("ALL"));
    }
}
