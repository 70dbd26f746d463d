// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf.Collections;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Keeps the form of a stored spec where a new spec means the same. Otherwise tasks would be replaced without a reason: programs write the
/// same mounts, ports and times in different ways, and <c>docker service update</c> sorts them. Pure functions.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class SpecForm
{
    private static readonly EndpointSpec NoEndpoint = new();

    /// <summary>Gives the parts of a spec that have the same meaning the same form as in the stored spec.</summary>
    /// <param name="spec">The new spec of a service. It changes.</param>
    /// <param name="stored">The spec that the cluster has. It does not change.</param>
    public static void Keep(ServiceSpec spec, ServiceSpec stored)
    {
        KeepTimes(spec.Update, stored.Update);
        KeepTimes(spec.Rollback, stored.Rollback);
        KeepOrder(spec.Endpoint?.Ports, stored.Endpoint?.Ports);
        KeepOrder(spec.Task?.Networks, stored.Task?.Networks, Simplify);
        KeepOrder(spec.Task?.ResourceReferences, stored.Task?.ResourceReferences);
        KeepOrder(spec.Task?.Placement?.Constraints, stored.Task?.Placement?.Constraints);
        KeepOrder(spec.Task?.Resources?.Reservations?.Generic, stored.Task?.Resources?.Reservations?.Generic);
        if (spec.Task is { } task && IsEmpty(task.LogDriver) && IsEmpty(stored.Task?.LogDriver))
        {
            task.LogDriver = stored.Task?.LogDriver?.Clone();
        }

        if (spec.Task?.Container is { } container && stored.Task?.Container is { } known)
        {
            Keep(container, known);
        }
    }

    /// <summary>Adds SwarmKit's defaults for all values of a task that are not set. This does not change the meaning of the spec.</summary>
    /// <param name="spec">The spec. It does not change.</param>
    /// <returns>A copy that shares the other values with the spec.</returns>
    public static TaskSpec WithDefaults(TaskSpec spec)
    {
        TaskSpec filled = spec.ShallowCopy();
        filled.Placement ??= new Placement();
        ResourceRequirements resources = (spec.Resources ?? new ResourceRequirements()).ShallowCopy();
        resources.Limits ??= new Resources();
        resources.Reservations ??= new Resources();
        filled.Resources = resources;
        RestartPolicy restart = (spec.Restart ?? new RestartPolicy { Condition = RestartPolicy.Types.RestartCondition.Any }).ShallowCopy();
        restart.Delay ??= Duration.FromTimeSpan(SwarmDefaults.RestartDelay);
        restart.Window ??= new Duration();
        filled.Restart = restart;
        if (spec.Container is { } container)
        {
            ContainerSpec copy = container.ShallowCopy();
            copy.StopGracePeriod ??= Duration.FromTimeSpan(SwarmDefaults.StopGracePeriod);
            copy.PullOptions ??= new ContainerSpec.Types.PullOptions();
            copy.DnsConfig ??= new ContainerSpec.Types.DNSConfig();
            filled.Container = copy;
        }

        return filled;
    }

    /// <summary>Gets whether two specs describe the same work. Their placement can differ, and a missing value is equal to its default.</summary>
    /// <param name="first">A spec, or null.</param>
    /// <param name="second">Another spec, or null.</param>
    /// <returns>True if a task with one spec needs no restart for the other one.</returns>
    public static bool HasSameWork(TaskSpec? first, TaskSpec? second) =>
        Equals(first, second)
        || (
            first is not null
            && second is not null
            && first.Container?.Image == second.Container?.Image
            && WithDefaults(first.WithPlacement(null)).Equals(WithDefaults(second.WithPlacement(null)))
        );

    /// <summary>Gets whether a task does the work that its service requests now, with the same ports. Its placement does not count.</summary>
    /// <param name="task">The task. If an update does not change its work, it keeps its old version.</param>
    /// <param name="service">The service of the task.</param>
    /// <returns>False if an update must replace the task.</returns>
    public static bool HasCurrentWork(ClusterTask task, Service service)
    {
        if (task.SpecVersion is { } version && version.Equals(service.SpecVersion))
        {
            return true;
        }

        if (
            !(task.Endpoint?.Spec ?? NoEndpoint).Equals(service.Spec?.Endpoint ?? NoEndpoint)
            || GatewayPort.Of(task) != GatewayPort.Of(service.Spec)
        )
        {
            return false;
        }

        // The credentials no longer matter after the image was pulled.
        bool hasImage = task.ObservedState() is >= TaskState.Ready and <= TaskState.Complete;
        return hasImage && !Equals(task.Spec?.Container?.PullOptions, service.Spec?.Task?.Container?.PullOptions)
            ? HasSameWork(WithoutPullOptions(task.Spec), WithoutPullOptions(service.Spec?.Task))
            : HasSameWork(task.Spec, service.Spec?.Task);
    }

    /// <summary>Gets a spec without the credentials for its registry.</summary>
    /// <param name="spec">The spec, or null. It does not change.</param>
    /// <returns>The spec, or a copy.</returns>
    public static TaskSpec? WithoutPullOptions(TaskSpec? spec) =>
        spec?.Container?.PullOptions is null ? spec : spec.WithContainer(spec.Container.WithPullOptions(null));

    private static void Keep(ContainerSpec spec, ContainerSpec stored)
    {
        spec.Image = GetFullImage(spec.Image) == GetFullImage(stored.Image) ? stored.Image : spec.Image;
        spec.StopSignal = GetSignal(spec.StopSignal) == GetSignal(stored.StopSignal) ? stored.StopSignal : spec.StopSignal;
        KeepOrder(spec.Mounts, stored.Mounts, Simplify);
        KeepOrder(spec.Secrets, stored.Secrets, Simplify);
        KeepOrder(spec.Configs, stored.Configs, Simplify);
        KeepOrder(spec.Groups, stored.Groups);
        KeepOrder(spec.CapabilityAdd, stored.CapabilityAdd);
        KeepOrder(spec.CapabilityDrop, stored.CapabilityDrop);
        KeepOrder(spec.Ulimits, stored.Ulimits);

        // The last value of a variable has priority.
        if (spec.Env.DistinctBy(static v => v.Split('=', 2)[0]).Count() == spec.Env.Count)
        {
            KeepOrder(spec.Env, stored.Env);
        }

        // Each line is an address and its names. The first address of a name has priority.
        string[] names = [.. spec.Hosts.SelectMany(static h => h.Split(' ', StringSplitOptions.RemoveEmptyEntries).Skip(1))];
        if (names.Distinct(StringComparer.OrdinalIgnoreCase).Count() == names.Length)
        {
            KeepOrder(spec.Hosts, stored.Hosts);
        }

        // Docker's managers store times that the user did not set as 0. For the docker command, this project stores none.
        if (spec.Healthcheck is { } check && stored.Healthcheck is { } known)
        {
            check.Interval = Choose(check.Interval, known.Interval);
            check.Timeout = Choose(check.Timeout, known.Timeout);
            check.StartPeriod = Choose(check.StartPeriod, known.StartPeriod);
            check.StartInterval = Choose(check.StartInterval, known.StartInterval);
        }
        else if (IsEmpty(spec.Healthcheck) && IsEmpty(stored.Healthcheck))
        {
            spec.Healthcheck = stored.Healthcheck?.Clone();
        }
    }

    private static void KeepTimes(UpdateConfig? config, UpdateConfig? stored)
    {
        if (config is not null && stored is not null)
        {
            config.Delay = Choose(config.Delay, stored.Delay);
        }
    }

    private static Duration? Choose(Duration? desired, Duration? stored) => IsEmpty(desired) && IsEmpty(stored) ? stored?.Clone() : desired;

    private static bool IsEmpty(Duration? time) => time is null or { Seconds: 0, Nanos: 0 };

    private static bool IsEmpty(Driver? driver) => driver is null or { Name: "", Options.Count: 0 };

    private static bool IsEmpty(HealthConfig? check) =>
        check is null
        || (
            check is { Test.Count: 0, Retries: 0 }
            && IsEmpty(check.Interval)
            && IsEmpty(check.Timeout)
            && IsEmpty(check.StartPeriod)
            && IsEmpty(check.StartInterval)
        );

    private static string GetSignal(string signal) =>
        (signal.StartsWith("SIG", StringComparison.OrdinalIgnoreCase) ? signal[3..] : signal).ToUpperInvariant();

    private static void KeepOrder<T>(RepeatedField<T>? list, RepeatedField<T>? stored, Func<T, T>? simplify = null)
    {
        if (list is null || stored is null || list.Count != stored.Count || list.Equals(stored))
        {
            return;
        }

        simplify ??= static item => item;
        List<T> rest = [.. stored.Select(simplify)];
        if (list.All(item => rest.Remove(simplify(item))))
        {
            list.Clear();
            list.AddRange(stored.Clone());
        }
    }

    private static NetworkAttachmentConfig Simplify(NetworkAttachmentConfig network)
    {
        NetworkAttachmentConfig simple = network.Clone();
        simple.Aliases.Clear();
        simple.Aliases.AddRange(network.Aliases.Order(StringComparer.Ordinal));
        return simple;
    }

    // Docker's clients know the latest version by the name of the first version. The id decides.
    private static SecretReference Simplify(SecretReference secret)
    {
        SecretReference simple = secret.SecretId.Length == 0 ? secret : secret.WithSecretName("");
        return secret.File is { } file ? simple.WithFile(Simplify(file, "/run/secrets/")) : simple;
    }

    private static ConfigReference Simplify(ConfigReference config)
    {
        ConfigReference simple = config.ConfigId.Length == 0 ? config : config.WithConfigName("");
        return config.File is { } file ? simple.WithFile(Simplify(file, "/")) : simple;
    }

    private static FileTarget Simplify(FileTarget file, string folder) =>
        file.WithName(Simplify(file.Name.StartsWith('/') ? file.Name : folder + file.Name));

    private static Mount Simplify(Mount mount)
    {
        Mount simple = mount.Clone();
        simple.Source = mount.Type == Mount.Types.Type.Bind ? Simplify(mount.Source) : mount.Source;
        simple.Target = Simplify(mount.Target);
        simple.Consistency = default; // Nodes ignore it.
        simple.BindOptions = Equals(mount.BindOptions, new Mount.Types.BindOptions()) ? null : mount.BindOptions;
        simple.VolumeOptions = Equals(mount.VolumeOptions, new Mount.Types.VolumeOptions()) ? null : mount.VolumeOptions;
        simple.TmpfsOptions = Equals(mount.TmpfsOptions, new Mount.Types.TmpfsOptions()) ? null : simple.TmpfsOptions;

        return simple;
    }

    // The docker command adds "latest", and removes the name of its own registry.
    private static string GetFullImage(string image)
    {
        string name = image.StartsWith("docker.io/", StringComparison.Ordinal) ? image["docker.io/".Length..] : image;
        name = name.StartsWith("library/", StringComparison.Ordinal) ? name["library/".Length..] : name;
        return name.Contains('@', StringComparison.Ordinal) || name.LastIndexOf(':') > name.LastIndexOf('/') ? name : name + ":latest";
    }

    // "/var//log/./" and "/var/log" are the same. With "..", this depends on symbolic links.
    private static string Simplify(string path)
    {
        string[] names = path.Split('/', StringSplitOptions.RemoveEmptyEntries);
        return path.StartsWith('/') && !names.Contains("..") ? "/" + string.Join('/', names.Where(static n => n != ".")) : path;
    }
}
