// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Compose;

/// <summary>Computes the changes needed to bring the cluster in line with a stack. Pure and thread-safe.</summary>
public static class StackPlan
{
    /// <summary>Plans a deployment.</summary>
    /// <remarks>
    /// <para>Networks and volumes are immutable, so a file that redefines an existing one is rejected.</para>
    /// <para>The cluster never returns secret data, so existing secrets are always planned as <see cref="StackAction.Update"/>. The update
    /// is a no-op if the data and labels are unchanged.</para>
    /// </remarks>
    /// <param name="stack">The desired state.</param>
    /// <param name="deployed">The currently deployed objects.</param>
    /// <param name="prune">True to remove the objects that the stack no longer contains. Default: false.</param>
    /// <param name="allowTwoWriters">See <see cref="StackDeployOptions.AllowTwoWriters"/>. Default: false.</param>
    /// <returns>The changes, ordered so that each object exists for as long as a service needs it.</returns>
    /// <exception cref="SwarmException">
    /// The stack redefines an existing network or volume, changes a service's mode, needs a name, port or subnet that is in use, or would
    /// write to the volume of a service dropped from the file (FailedPrecondition).
    /// </exception>
    public static IReadOnlyList<StackChange> Create(Stack stack, DeployedStack deployed, bool prune = false, bool allowTwoWriters = false)
    {
        ArgumentNullException.ThrowIfNull(stack);
        ArgumentNullException.ThrowIfNull(deployed);
        VolumeDifference.RequireNone(stack, deployed);
        HashSet<string> names = StackConflicts.GetNames(stack);
        Service[] removed = [.. deployed.Services.Where(d => prune && !names.Contains(ObjectNaming.GetName(d)))];
        StackConflicts.RequireNone(stack, deployed, removed);
        if (!prune && !allowTwoWriters)
        {
            StackConflicts.RequireOneWriter(stack, deployed);
        }

        // Changed config data creates a new version, so the services that use it must be updated.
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
                // The new config version has no ID yet, so simulate the task replacement it will cause.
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
            .. stack.Services.Select(s => CompareService(s, deployed, UsesAny(s.Task, changed))),
            .. prune ? FindUnused(stack, deployed) : [],
        ];
    }

    /// <summary>Finds a stack's deployed networks, secrets and configs that are no longer in its file.</summary>
    /// <param name="stack">The desired state.</param>
    /// <param name="deployed">The currently deployed objects.</param>
    /// <returns>A removal for each object.</returns>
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

        // Key secrets and configs by their original name, so that one entry in the file covers all versions.
        static (ObjectKind Kind, string Name) Key(ObjectKind kind, Annotations? annotations) =>
            (kind, (kind == ObjectKind.Network ? annotations?.Name ?? "" : DataVersion.Of(annotations).Name).ToLowerInvariant());
    }

    /// <summary>Builds the final spec to submit for a service.</summary>
    /// <param name="desired">The spec from the stack. It is not modified.</param>
    /// <param name="stored">The deployed spec, or null for a new service.</param>
    /// <param name="deployed">The deployed objects, used to resolve references.</param>
    /// <returns>A new spec with names resolved to IDs, and with the values that carry over between deployments.</returns>
    internal static ServiceSpec Complete(ServiceSpec desired, ServiceSpec? stored, DeployedStack deployed)
    {
        ServiceSpec spec = ScaledReplicas
            .Resolve(ScaledReplicas.Deploy(BatchJobSchedule.PreservePausedState(desired, stored), stored), stored)
            .Clone();
        ResolveNames(spec.Task, deployed);
        if (stored?.Annotations?.Labels.TryGetValue(TraceLabel.Name, out string? trace) == true)
        {
            // Managers set this label on every call, so it must not count as a change.
            spec.Annotations.Labels[TraceLabel.Name] = trace;
        }

        if (stored?.Task is { } task)
        {
            // Carry over the counter, because changing it would restart every task.
            spec.Task.ForceUpdate = task.ForceUpdate;
            if (spec.Task.Container is { } container && task.Container is { } running)
            {
                if (ImageReference.HaveSameRegistry(container.Image, running.Image))
                {
                    container.PullOptions ??= running.PullOptions?.Clone();
                }

                KeepDigest(spec, stored);
            }

            SpecNormalizer.Keep(spec, stored);
        }

        return spec;
    }

    // Searches only the networks that carry this stack's label.
    private static Network? FindOwn(DeployedStack deployed, NetworkSpec network) =>
        deployed.Networks.FirstOrDefault(n =>
            string.Equals(ObjectNaming.GetName(n), network.Annotations.Name, StringComparison.OrdinalIgnoreCase)
        );

    private static StackChange Compare<T>(ObjectKind kind, Annotations annotations, T? deployed, Func<T, bool> isSame)
        where T : class, IStoreObject =>
        deployed is null
            ? new StackChange(StackAction.Create, kind, annotations.Name)
            : new StackChange(isSame(deployed) ? StackAction.Keep : StackAction.Update, kind, annotations.Name, deployed.Id);

    private static StackChange CompareService(ServiceSpec desired, DeployedStack deployed, bool hasNewConfig)
    {
        if (deployed.FindService(desired.Annotations.Name) is not { } stored)
        {
            return new StackChange(StackAction.Create, ObjectKind.Service, desired.Annotations.Name);
        }

        ServiceSpec next = Complete(desired, stored.Spec, deployed);
        ulong? before = stored.Spec.Replicated?.Replicas;
        ulong? after = next.Replicated?.Replicas;
        StackAction action = !hasNewConfig && next.Equals(stored.Spec) ? StackAction.Keep : StackAction.Update;
        return new StackChange(action, ObjectKind.Service, desired.Annotations.Name, stored.Id)
        {
            Detail = before == after ? "" : $"its replica count changes from {before} to {after}",
        };
    }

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
            $"network {desired.Annotations.Name} already exists with different values for {changed}, and networks cannot be modified: use "
                + $"a new key for the network in the file (or a new 'name', if it has one), or run 'swarmctl stack rm {stack.Name}' "
                + "(in C#: RemoveStackAsync) and "
                + "redeploy the stack"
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

    // Keeps the digest pinned by an earlier deployment. The platform list is kept too, because other tools may list the same digest's
    // platforms differently.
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
