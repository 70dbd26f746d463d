// SPDX-License-Identifier: Apache-2.0
#nullable disable warnings // The client's models have no nullable annotations, but almost all fields can be null.
using System.Globalization;
using Docker.DotNet.Models;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Secrets;
using Swarm.Runtime.Internal;
using ContainerSpec = Swarm.Api.ContainerSpec;
using EngineMount = Docker.DotNet.Models.Mount;
using PortConfig = Swarm.Api.PortConfig;
using Version = System.Version;

namespace Swarm.Runtime.Docker.Containers;

/// <summary>Converts a task to an engine request. The same task and context always produce the same plan.</summary>
internal static partial class ContainerPlanner
{
    private static readonly TimeSpan DefaultStopGrace = TimeSpan.FromSeconds(10);

    // The API version that introduced the Mounts and NanoCPUs fields. Older versions need other fields.
    private static readonly Version Mounts = new(1, 25);

    /// <summary>Creates the plan for a task's container.</summary>
    /// <exception cref="TaskControllerException">Fatal: the specification is invalid, or this engine does not support it. Temporary: a
    /// secret or config has not arrived yet.</exception>
    public static ContainerPlan Plan(ClusterTask task, ContainerPlanContext context)
    {
        ContainerSpec spec = task.Spec?.Container ?? throw new TaskControllerException("the spec does not specify a container");
        ImageReference image = GetImage(task);
        VersionGates.Check(task, context.EngineApiVersion);
        var template = new TaskTemplate(task, context.Node);
        var create = new CreateContainerParameters
        {
            Name = ObjectNaming.GetName(task),
            Image = image.Familiar,
            Labels = ContainerLabels.Of(task, spec, context.NodeId, context.Driver),
            Env = Environment(task, spec, context),
            Hostname = NullIfEmpty(template.Expand(spec.Hostname, "the host name")),
            WorkingDir = NullIfEmpty(spec.Dir),
            User = NullIfEmpty(spec.User),
            Entrypoint = spec.Command.Count > 0 ? [.. spec.Command] : null,
            Cmd = spec.Args.Count > 0 ? [.. spec.Args] : null,
            Tty = spec.Tty,
            OpenStdin = spec.OpenStdin,
            StopSignal = NullIfEmpty(spec.StopSignal),
            StopTimeout = context.EngineApiVersion >= Mounts ? StopTimeout(spec) : null,
            Healthcheck = Health(spec.Healthcheck),
            HostConfig = Host(task, spec, context),
        };
        PutPorts(task, create);
        IReadOnlyList<DependencyFile> files = DependencyPlanner.Plan(task, spec, context);
        ContainerSpec mounted = ClusterMounts.Resolve(task, spec, context, out IReadOnlyList<DeviceMapping> devices);
        PutMounts(mounted, files, template, context, create);
        PutResources(task.Spec.Resources, context.EngineApiVersion, create.HostConfig);
        DevicePlanner.Put(task, devices, create.HostConfig);
        return new ContainerPlan(
            create.Name,
            create,
            image,
            spec.Healthcheck?.Test.Count > 0 && spec.Healthcheck.Test[0] != "NONE",
            StopGrace(spec) ?? DefaultStopGrace,
            NullIfEmpty(spec.PullOptions?.RegistryAuth ?? ""),
            files
        );
    }

    /// <summary>Gets the ID of the local image that a restored workspace must use instead of its spec's, or null.</summary>
    public static string? GetImageId(ClusterTask task) => task.ServiceAnnotations?.Labels.GetValueOrDefault(TaskSettings.ImageLabel);

    /// <summary>Gets a task's image. An ID has the form of a name and a tag, and engines accept it in their place.</summary>
    public static ImageReference GetImage(ClusterTask task)
    {
        string image = GetImageId(task) ?? task.Spec.Container.Image;
        string? problem = image.Length == 0 ? "the spec does not specify an image" : ImageReference.FindError(image);
        return problem is null ? ImageReference.Parse(image) : throw new TaskControllerException(problem);
    }

    /// <summary>Gets a container's stop grace period, or null if the spec does not set one.</summary>
    public static TimeSpan? StopGrace(ContainerSpec? spec) =>
        spec?.StopGracePeriod is { } grace ? Duration(grace, "the stop grace period") : null;

    // The engine uses this timeout when the container is stopped externally, or when the node no longer tracks the task.
    private static TimeSpan? StopTimeout(ContainerSpec spec) =>
        StopGrace(spec) is { } grace
            ? TimeSpan.FromSeconds(Math.Ceiling(Math.Min(grace.TotalSeconds, DockerServices.MaxGrace.TotalSeconds)))
            : null;

    private static HostConfig Host(ClusterTask task, ContainerSpec spec, ContainerPlanContext context)
    {
        var host = new HostConfig
        {
            ReadonlyRootfs = spec.ReadOnly,
            GroupAdd = OrNull(spec.Groups),
            Init = spec.Init,
            Isolation = spec.Isolation switch
            {
                ContainerSpec.Types.Isolation.Process => "process",
                ContainerSpec.Types.Isolation.Hyperv => "hyperv",
                _ => null,
            },
            Sysctls = spec.Sysctls.Count > 0 ? new SortedDictionary<string, string>(spec.Sysctls, StringComparer.Ordinal) : null,
            CapAdd = OrNull(spec.CapabilityAdd),
            CapDrop = OrNull(spec.CapabilityDrop),
            OomScoreAdj = spec.OomScoreAdj,
            PidsLimit = spec.PidsLimit > 0 ? spec.PidsLimit : null,
            Ulimits = spec.Ulimits.Count == 0 ? null : [.. GetUlimits(spec)],
            ExtraHosts = ExtraHosts(spec),
            DNS = OrNull(spec.DnsConfig?.Nameservers.Where(static server => server.Length > 0).ToList()),
            DNSSearch = OrNull(spec.DnsConfig?.Search),
            DNSOptions = OrNull(spec.DnsConfig?.Options),
            SecurityOpt = OrNull(SecurityOptions.Of(spec, context.Dependencies)),
        };

        // If the name is empty, the options apply to the engine's default log driver.
        if ((task.LogDriver ?? task.Spec.LogDriver) is { } driver)
        {
            host.LogConfig = new LogConfig
            {
                Type = driver.Name,
                Config = new SortedDictionary<string, string>(driver.Options, StringComparer.Ordinal),
            };
        }

        return host;
    }

    // The specification uses the format ADDRESS NAME ALIAS…. The engine needs one NAME:ADDRESS for each name.
    private static List<string>? ExtraHosts(ContainerSpec spec) =>
        OrNull(
            spec.Hosts.SelectMany(static line =>
            {
                string[] words = line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
                return words.Skip(1).Select(name => $"{name}:{words[0]}");
            })
        );

    private static List<string>? Environment(ClusterTask task, ContainerSpec spec, ContainerPlanContext context)
    {
        TaskTemplate template = new TemplatedDependencies(context.Dependencies, task, spec.Env, context.Node).CreateVariableTemplate();
        List<string> variables = [.. spec.Env.Select(template.ExpandVariable)];
        variables.AddRange(ReservedResources.ToVariables(task));
        return OrNull(variables);
    }

    private static HealthcheckConfig? Health(HealthConfig? health)
    {
        if (health is null)
        {
            return null;
        }

        if (health.Retries < 0)
        {
            throw new TaskControllerException($"the health check retry count must not be negative, but is {health.Retries}");
        }

        return new HealthcheckConfig
        {
            Test = OrNull(health.Test),
            Interval = Optional(health.Interval, "the health check interval"),
            Timeout = Optional(health.Timeout, "the health check timeout"),
            StartPeriod = Optional(health.StartPeriod, "the health check start period"),
            StartInterval = Optional(health.StartInterval, "the health check start interval"),
            Retries = health.Retries > 0 ? health.Retries : null,
        };
    }

    private static void PutPorts(ClusterTask task, CreateContainerParameters create)
    {
        foreach (PortConfig port in task.Endpoint?.Ports ?? [])
        {
            if (port.PublishMode != PortConfig.Types.PublishMode.Host)
            {
                continue;
            }

            if (port.TargetPort is 0 or > ushort.MaxValue || port.PublishedPort > ushort.MaxValue)
            {
                throw new TaskControllerException(
                    $"port {port.PublishedPort}:{port.TargetPort} is out of range: use 1 to {ushort.MaxValue}"
                );
            }

            string key = string.Create(CultureInfo.InvariantCulture, $"{port.TargetPort}/{port.Protocol.ToString().ToLowerInvariant()}");
            (create.ExposedPorts ??= new SortedDictionary<string, EmptyStruct>(StringComparer.Ordinal))[key] = new EmptyStruct();
            create.HostConfig.PortBindings ??= new SortedDictionary<string, IList<PortBinding>>(StringComparer.Ordinal);
            if (!create.HostConfig.PortBindings.TryGetValue(key, out IList<PortBinding>? bindings))
            {
                bindings = [];
                create.HostConfig.PortBindings[key] = bindings;
            }

            bindings.Add(
                PublishedService.IsPrivate(task, port)
                    ? new PortBinding { HostIP = "127.0.0.1", HostPort = "" }
                    : new PortBinding
                    {
                        HostPort = port.PublishedPort == 0 ? "" : port.PublishedPort.ToString(CultureInfo.InvariantCulture),
                    }
            );
        }
    }

    private static void PutMounts(
        ContainerSpec spec,
        IReadOnlyList<DependencyFile> files,
        TaskTemplate template,
        ContainerPlanContext context,
        CreateContainerParameters create
    )
    {
        List<EngineMount> mounts = [.. spec.Mounts.Select(mount => MountPlanner.Plan(mount, template))];
        IReadOnlyList<string> volumes = CopiedFiles.PlanVolumes(files, mounts, spec.ReadOnly);
        mounts.AddRange(volumes.Select(static directory => new EngineMount { Type = "volume", Target = directory }));
        var targets = new HashSet<string>(StringComparer.Ordinal);
        foreach (string target in mounts.Select(static mount => mount.Target).Concat(files.Select(static file => file.Target)))
        {
            if (!targets.Add(target.Length > 1 ? target.TrimEnd('/') : target))
            {
                throw new TaskControllerException($"two mounts, secrets or configs have the same target '{target}'");
            }
        }

        foreach (DependencyFile file in files.Where(static file => file.HostPath is not null))
        {
            if (context.HasSELinux && PutLabeled(file, create.HostConfig))
            {
                continue;
            }

            mounts.Add(
                new EngineMount
                {
                    Type = "bind",
                    Source = file.HostPath,
                    Target = file.Target,
                    ReadOnly = true,
                }
            );
        }

        if (mounts.Count == 0)
        {
            return;
        }

        if (context.EngineApiVersion >= Mounts)
        {
            create.HostConfig.Mounts = mounts;
        }
        else
        {
            MountPlanner.PutAsBinds(mounts, create);
        }
    }

    // SELinux lets a container read a host file only if the file has the container's label. Engines set it for a bind with the option Z,
    // which has no equivalent in a mount. A bind can't have a colon in its target, so it then goes elsewhere, just to label the file.
    // Returns whether the file is mounted at its target.
    private static bool PutLabeled(DependencyFile file, HostConfig host)
    {
        if (file.HostPath.Contains(':', StringComparison.Ordinal))
        {
            throw new TaskControllerException(
                $"cannot label '{file.HostPath}' for SELinux: set DockerExecutorOptions.SecretsDirectory to a path without a colon"
            );
        }

        bool isAtTarget = !file.Target.Contains(':', StringComparison.Ordinal);
        string target = isAtTarget ? file.Target : DependencyPlanner.LinkedSecretsPath + Path.GetFileName(file.HostPath);
        host.Binds ??= [];
        host.Binds.Add($"{file.HostPath}:{target}:ro,Z");
        return isAtTarget;
    }

    private static List<string>? OrNull(IEnumerable<string>? values) => values?.ToList() is { Count: > 0 } list ? list : null;

    private static string? NullIfEmpty(string text) => text.Length > 0 ? text : null;

    private static TimeSpan? Optional(Duration? duration, string what)
    {
        if (duration is null)
        {
            return null;
        }

        return Duration(duration, what) is { Ticks: > 0 } span ? span : null;
    }

    private static TimeSpan Duration(Duration duration, string what)
    {
        try
        {
            return duration.ToTimeSpan() is { Ticks: >= 0 } span ? span : throw new TaskControllerException($"{what} is negative");
        }
        catch (Exception e) when (e is InvalidOperationException or OverflowException)
        {
            throw new TaskControllerException($"{what} is not a valid duration", e);
        }
    }

    private static IEnumerable<Ulimit> GetUlimits(ContainerSpec spec) =>
        spec.Ulimits.Select(static limit => new Ulimit
        {
            Name = limit.Name,
            Soft = limit.Soft,
            Hard = limit.Hard,
        });
}
