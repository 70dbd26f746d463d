// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf.Collections;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Pure functions that keep cosmetic spec differences from replacing tasks. Clients express the same mounts, ports and durations in
/// different ways, and <c>docker service update</c> reorders them, so the stored representation is kept wherever the meaning is unchanged.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class SpecNormalizer
{
    private static readonly EndpointSpec NoEndpoint = new();

    /// <summary>Rewrites the parts of a spec that are equivalent to the stored spec so that they match exactly.</summary>
    /// <param name="spec">The new service spec, which is modified in place.</param>
    /// <param name="stored">The stored spec, which is not modified.</param>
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

    /// <summary>Fills in SwarmKit's defaults for unset task fields without changing the spec's meaning.</summary>
    /// <param name="spec">The spec, which is not modified.</param>
    /// <returns>A shallow copy with the defaults applied.</returns>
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

    /// <summary>
    /// Determines whether two specs describe the same work, ignoring placement and treating unset values as their defaults.
    /// </summary>
    /// <param name="first">The first spec, or null.</param>
    /// <param name="second">The second spec, or null.</param>
    /// <returns>True if switching between the specs does not require a task restart.</returns>
    public static bool HasSameWork(TaskSpec? first, TaskSpec? second) =>
        Equals(first, second)
        || (
            first is not null
            && second is not null
            && first.Container?.Image == second.Container?.Image
            && WithDefaults(first.WithPlacement(null)).Equals(WithDefaults(second.WithPlacement(null)))
        );

    /// <summary>Determines whether a task's work and ports match its service's current spec, ignoring placement.</summary>
    /// <param name="task">The task, which may have an older spec version if updates have not affected it.</param>
    /// <param name="service">The task's service.</param>
    /// <returns>False if an update must replace the task.</returns>
    public static bool HasCurrentWork(ClusterTask task, Service service)
    {
        if (task.SpecVersion is { } version && version.Equals(service.SpecVersion))
        {
            return true;
        }

        if (
            !(task.Endpoint?.Spec ?? NoEndpoint).Equals(service.Spec?.Endpoint ?? NoEndpoint)
            || PublishedService.GetGatewayPort(task) != PublishedService.GetGatewayPort(service.Spec)
        )
        {
            return false;
        }

        // Registry credentials no longer matter once the image has been pulled.
        bool hasImage = task.ObservedState() is >= TaskState.Ready and <= TaskState.Complete;
        return hasImage && !Equals(task.Spec?.Container?.PullOptions, service.Spec?.Task?.Container?.PullOptions)
            ? HasSameWork(WithoutPullOptions(task.Spec), WithoutPullOptions(service.Spec?.Task))
            : HasSameWork(task.Spec, service.Spec?.Task);
    }

    /// <summary>Returns a spec without its registry credentials.</summary>
    /// <param name="spec">The spec, or null. It is not modified.</param>
    /// <returns>A copy, or the original if it has no credentials.</returns>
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

        // Order matters if a variable is repeated, because the last value wins.
        if (spec.Env.DistinctBy(static v => v.Split('=', 2)[0]).Count() == spec.Env.Count)
        {
            KeepOrder(spec.Env, stored.Env);
        }

        // Each line is an address followed by its names. Order matters if a name is repeated, because the first address wins.
        string[] names = [.. spec.Hosts.SelectMany(static h => h.Split(' ', StringSplitOptions.RemoveEmptyEntries).Skip(1))];
        if (names.Distinct(StringComparer.OrdinalIgnoreCase).Count() == names.Length)
        {
            KeepOrder(spec.Hosts, stored.Hosts);
        }

        // For durations omitted in the Docker CLI, Docker's managers store zero, whereas ours leave them unset.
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

    private static bool IsEmpty(Duration? time) => time is null || (time.Seconds == 0 && time.Nanos == 0);

    private static bool IsEmpty(Driver? driver) => driver is null || (driver.Name.Length == 0 && driver.Options.Count == 0);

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

    // Compare by ID, because Docker clients refer to the latest version by the first version's name.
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

    // The Docker CLI adds ":latest" and strips the default registry.
    private static string GetFullImage(string image)
    {
        string name = image.StartsWith("docker.io/", StringComparison.Ordinal) ? image["docker.io/".Length..] : image;
        name = name.StartsWith("library/", StringComparison.Ordinal) ? name["library/".Length..] : name;
        return name.Contains('@', StringComparison.Ordinal) || name.LastIndexOf(':') > name.LastIndexOf('/') ? name : name + ":latest";
    }

    // "/var//log/./" equals "/var/log". Leave paths with ".." alone, because their meaning depends on symbolic links.
    private static string Simplify(string path)
    {
        string[] names = path.Split('/', StringSplitOptions.RemoveEmptyEntries);
        return path.StartsWith('/') && !names.Contains("..") ? "/" + string.Join('/', names.Where(static n => n != ".")) : path;
    }
}
