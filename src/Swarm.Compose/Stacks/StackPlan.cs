// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Compose;

/// <summary>Compares a stack with its objects in the cluster, and decides what to do. Pure and thread-safe.</summary>
public static class StackPlan
{
    /// <summary>Plans a deployment.</summary>
    /// <remarks>
    /// <para>Networks and volumes never change. So a file with another definition of an existing network or volume is rejected.</para>
    /// <para>The cluster never returns the data of secrets, so existing secrets always have the action <see cref="StackAction.Update"/>. If
    /// their data and labels are the same, nothing happens.</para>
    /// </remarks>
    /// <param name="stack">The desired state.</param>
    /// <param name="deployed">The objects that exist.</param>
    /// <param name="prune">True to remove the objects that the stack no longer contains. Default: false.</param>
    /// <param name="allowTwoWriters">See <see cref="StackDeployOptions.AllowTwoWriters"/>. Default: false.</param>
    /// <returns>The changes in their order: each object exists while a service needs it.</returns>
    /// <exception cref="SwarmException">
    /// FailedPrecondition: the definition of an existing network or volume has changed, or the mode of a service. Or another object has a name,
    /// a port or a subnet that the stack needs. Or a service would write to the volume of one that the stack no longer contains.
    /// </exception>
    public static IReadOnlyList<StackChange> Create(Stack stack, DeployedStack deployed, bool prune = false, bool allowTwoWriters = false)
    {
        ArgumentNullException.ThrowIfNull(stack);
        ArgumentNullException.ThrowIfNull(deployed);
        VolumeDifference.RequireNone(stack, deployed);
        IEnumerable<Service> removed = deployed.Services.Where(d =>
            prune
            && !stack.Services.Any(s => string.Equals(s.Annotations.Name, ObjectNaming.GetName(d), StringComparison.OrdinalIgnoreCase))
        );
        StackConflicts.RequireNone(stack, deployed, removed);
        if (!prune && !allowTwoWriters)
        {
            StackConflicts.RequireOneWriter(stack, deployed);
        }

        // New data becomes a new version, which the services then use.
        HashSet<string> changed =
        [
            .. stack
                .Configs.Where(c => HasNewData(c, deployed.FindConfig(c.Annotations.Name)?.Spec))
                .Select(static c => c.Annotations.Name),
        ];
        foreach (ServiceSpec service in stack.Services)
        {
            Service? stored = deployed.FindService(service.Annotations.Name);
            ServiceSpec next = Complete(service, stored?.Spec, deployed);
            if (UsesAny(service.Task, changed))
            {
                // The new version has no id yet, but it will replace the tasks.
                next.Task.ForceUpdate++;
            }

            Canaries.Check(next, stored);
        }

        return
        [
            .. removed.Select(static s => new StackChange(StackAction.Remove, ObjectKind.Service, ObjectNaming.GetName(s), s.Id)),
            .. stack.Networks.Select(n => Compare(ObjectKind.Network, n.Annotations, FindOwn(deployed, n), d => IsSame(stack, n, d))),
            .. stack.Secrets.Select(s =>
                Compare(ObjectKind.Secret, s.Annotations, deployed.FindSecret(s.Annotations.Name), static _ => false)
            ),
            .. stack.Configs.Select(c =>
                Compare(ObjectKind.Config, c.Annotations, deployed.FindConfig(c.Annotations.Name), d => IsSame(c, d.Spec))
            ),
            .. stack.Services.Select(s =>
                Compare(ObjectKind.Service, s.Annotations, deployed.FindService(s.Annotations.Name), d =>
                    !UsesAny(s.Task, changed) && Complete(s, d.Spec, deployed).Equals(d.Spec)
                )
            ),
            .. prune ? FindUnused(stack, deployed) : [],
        ];
    }

    /// <summary>Finds the networks, secrets and configs of a stack that its file no longer contains.</summary>
    /// <param name="stack">The desired state.</param>
    /// <param name="deployed">The objects that exist.</param>
    /// <returns>The removal of each object.</returns>
    internal static IEnumerable<StackChange> FindUnused(Stack stack, DeployedStack deployed)
    {
        HashSet<(ObjectKind, string)> used =
        [
            .. stack.Networks.Select(static n => Key(ObjectKind.Network, n.Annotations)),
            .. stack.DefinedNetworks.Select(static n => (ObjectKind.Network, n.ToLowerInvariant())),
            .. stack.Secrets.Select(static s => Key(ObjectKind.Secret, s.Annotations)),
            .. stack.Configs.Select(static c => Key(ObjectKind.Config, c.Annotations)),
            .. stack.External.Select(static e => (e.Kind, e.Name.ToLowerInvariant())),
        ];
        IStoreObject[] all = [.. deployed.Secrets, .. deployed.Configs, .. deployed.Networks];
        return all.Where(o => !used.Contains(Key(o.Kind, o.GetAnnotations())))
            .Select(static o => new StackChange(StackAction.Remove, o.Kind, o.Name, o.Id));

        // The file contains all versions of a secret if it contains its name.
        static (ObjectKind Kind, string Name) Key(ObjectKind kind, Annotations? annotations) =>
            (kind, (kind == ObjectKind.Network ? annotations?.Name ?? "" : DataVersion.Of(annotations).Name).ToLowerInvariant());
    }

    /// <summary>Creates the spec that the cluster must store for a service.</summary>
    /// <param name="desired">The spec of the stack. It does not change.</param>
    /// <param name="stored">The spec that the cluster has. Null for a new service.</param>
    /// <param name="deployed">The objects to which the spec refers.</param>
    /// <returns>A new spec with the ids of existing objects, and with the values that a deployment keeps.</returns>
    internal static ServiceSpec Complete(ServiceSpec desired, ServiceSpec? stored, DeployedStack deployed)
    {
        ServiceSpec spec = ScaledReplicas
            .Resolve(DeployedReplicas.Deploy(BatchJobSchedule.KeepPause(desired, stored), stored), stored)
            .Clone();
        ResolveNames(spec.Task, deployed);
        if (stored?.Annotations?.Labels.TryGetValue(TraceLabel.Name, out string? trace) == true)
        {
            // Managers set this label for each call.
            spec.Annotations.Labels[TraceLabel.Name] = trace;
        }

        if (stored?.Task is { } task)
        {
            // Otherwise all tasks would restart.
            spec.Task.ForceUpdate = task.ForceUpdate;
            if (spec.Task.Container is { } container && task.Container is { } running)
            {
                if (ImageReference.HaveSameRegistry(container.Image, running.Image))
                {
                    container.PullOptions ??= running.PullOptions?.Clone();
                }

                KeepDigest(spec, stored);
            }

            SpecForm.Keep(spec, stored);
        }

        return spec;
    }

    // The networks of a stack have its label.
    private static Network? FindOwn(DeployedStack deployed, NetworkSpec network) =>
        deployed.Networks.FirstOrDefault(n =>
            string.Equals(ObjectNaming.GetName(n), network.Annotations.Name, StringComparison.OrdinalIgnoreCase)
        );

    private static StackChange Compare<T>(ObjectKind kind, Annotations annotations, T? deployed, Func<T, bool> isSame)
        where T : class, IStoreObject =>
        deployed is null
            ? new StackChange(StackAction.Create, kind, annotations.Name)
            : new StackChange(isSame(deployed) ? StackAction.Keep : StackAction.Update, kind, annotations.Name, deployed.Id);

    private static bool HasNewData(ConfigSpec desired, ConfigSpec? stored) =>
        stored is not null && !(desired.Data.Equals(stored.Data) && Equals(desired.Templating, stored.Templating));

    private static bool UsesAny(TaskSpec task, HashSet<string> configs) =>
        configs.Count > 0
        && (
            (task.Container?.Configs ?? []).Any(c => c.ConfigId.Length == 0 && configs.Contains(c.ConfigName))
            || configs.Contains(task.Container?.Privileges?.CredentialSpec?.Config ?? "")
            || task.ResourceReferences.Any(r => r.ResourceType == ResourceType.Config && configs.Contains(r.ResourceId))
        );

    private static bool IsSame(Stack stack, NetworkSpec desired, Network deployed)
    {
        string changed = string.Join(", ", NetworkDifference.Find(desired, deployed.Spec));
        if (changed.Length == 0)
        {
            return true;
        }

        throw new SwarmException(
            SwarmErrorCode.FailedPrecondition,
            $"network {desired.Annotations.Name} exists with other values for {changed}, and networks cannot change: "
                + "use a new key for the network in the file (or a new 'name', if it has one), "
                + $"or run 'swarmctl stack rm {stack.Name}' and deploy the stack again"
        );
    }

    private static bool IsSame(ConfigSpec desired, ConfigSpec stored)
    {
        ConfigSpec next = desired.Clone();
        DataVersion.Of(stored.Annotations).ApplyTo(next.Annotations);
        return next.Equals(stored);
    }

    private static void ResolveNames(TaskSpec task, DeployedStack deployed)
    {
        foreach (NetworkAttachmentConfig network in task.Networks)
        {
            network.Target = deployed.FindNetwork(network.Target)?.Id ?? network.Target;
        }

        foreach (SecretReference secret in task.Container?.Secrets ?? [])
        {
            if (secret.SecretId.Length == 0 && deployed.FindSecret(secret.SecretName) is { } found)
            {
                secret.SecretId = found.Id;
                secret.SecretName = ObjectNaming.GetName(found);
            }
        }

        foreach (ConfigReference config in task.Container?.Configs ?? [])
        {
            if (config.ConfigId.Length == 0 && deployed.FindConfig(config.ConfigName) is { } found)
            {
                config.ConfigId = found.Id;
                config.ConfigName = ObjectNaming.GetName(found);
            }
        }

        if (task.Container?.Privileges?.CredentialSpec is { Config.Length: > 0 } credentials)
        {
            credentials.Config = deployed.FindConfig(credentials.Config)?.Id ?? credentials.Config;
        }

        foreach (ResourceReference reference in task.ResourceReferences)
        {
            reference.ResourceId = reference.ResourceType switch
            {
                ResourceType.Secret => deployed.FindSecret(reference.ResourceId)?.Id,
                ResourceType.Config => deployed.FindConfig(reference.ResourceId)?.Id,
                _ => null,
            } ?? reference.ResourceId;
        }
    }

    // The cluster has the image with the digest of an earlier deployment. If the digest is the same, the platforms are the same, too, although
    // other programs can list them in another way.
    private static void KeepDigest(ServiceSpec spec, ServiceSpec stored)
    {
        string image = spec.Task.Container.Image;
        if (image == stored.Task.Container.Image || StackImages.IsDeployed(image, stored))
        {
            spec.Task.Container.Image = stored.Task.Container.Image;
            spec.Task.Placement?.Platforms.Clear();
            spec.Task.Placement?.Platforms.AddRange(stored.Task.Placement?.Platforms.Select(static p => p.Clone()) ?? []);
        }
    }
}
