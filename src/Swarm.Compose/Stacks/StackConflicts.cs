// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Compose;

/// <summary>
/// Detects conflicts with existing objects before a deployment starts. Managers run the same checks, but one object at a time, which would
/// leave the stack partially deployed. All methods are pure.
/// </summary>
internal static class StackConflicts
{
    /// <summary>Rejects a stack that changes a service's mode, or needs a name, port or subnet that is already in use.</summary>
    /// <param name="stack">The desired state.</param>
    /// <param name="deployed">The currently deployed objects.</param>
    /// <param name="removed">The services that the deployment removes first.</param>
    /// <exception cref="SwarmException">A conflict was found (FailedPrecondition).</exception>
    public static void RequireNone(Stack stack, DeployedStack deployed, IEnumerable<Service> removed)
    {
        HashSet<string> names = GetNames(stack);
        var ports = new PortOwners();
        foreach (Service other in deployed.AllServices.Except(removed).Where(s => !names.Contains(ObjectNaming.GetName(s))))
        {
            ports.Add(other.Spec, other.Endpoint);
        }

        foreach (Service taken in deployed.AllServices.Except(deployed.Services).Where(s => names.Contains(ObjectNaming.GetName(s))))
        {
            throw Reject(
                $"service {ObjectNaming.GetName(taken)} exists, but does not belong to stack {stack.Name}: remove it, or use another name"
            );
        }

        foreach (ServiceSpec spec in stack.Services)
        {
            string name = spec.Annotations.Name;
            if (deployed.FindService(name) is { } stored && stored.Spec.ModeCase != spec.ModeCase)
            {
                throw Reject(
                    $"the mode of service {name} cannot change: run 'swarmctl service rm {name}' "
                        + "(in C#: Services.RemoveAsync), and redeploy the stack"
                );
            }

            if (spec.Task.Networks.FirstOrDefault(n => deployed.FindNetwork(n.Target)?.IsIngress() == true) is { } ingress)
            {
                throw Reject($"service {name} cannot join the network {ingress.Target}: remove this network, and publish a port");
            }

            foreach ((PortConfig port, string owner) in ports.FindConflicts(spec))
            {
                throw Reject(
                    $"service {name} needs port {port.PublishedPort}, but it is already in use by service {owner}: publish another port, "
                        + "or remove that service"
                );
            }

            ports.Add(spec, null);
        }

        foreach (NetworkSpec spec in stack.Networks)
        {
            RequireFree(stack, spec, deployed);
        }

        _ = Order(stack.Services, deployed);
    }

    /// <summary>Sorts services so that each one comes after those that must be updated first.</summary>
    /// <param name="services">The stack's services.</param>
    /// <param name="deployed">The currently deployed objects.</param>
    /// <returns>The services in deployment order, preserving the original order where possible.</returns>
    /// <exception cref="SwarmException">Services are swapping ports with each other (FailedPrecondition).</exception>
    public static List<ServiceSpec> Order(IEnumerable<ServiceSpec> services, DeployedStack deployed)
    {
        var rest = new LinkedList<ServiceSpec>(services);
        HashSet<string> waiting = new(rest.Select(static s => s.Annotations.Name), StringComparer.OrdinalIgnoreCase);
        var ports = new PortOwners();
        foreach (Service stored in waiting.Select(deployed.FindService).OfType<Service>())
        {
            ports.Add(stored.Spec, stored.Endpoint);
        }

        List<ServiceSpec> ordered = [];
        while (rest.Count > 0)
        {
            // A service can take over a port only after its current owner releases it. A dependency that must run to completion is also
            // updated first; otherwise its previous run would unblock this service's update.
            IEnumerable<ServiceSpec> free = rest.Where(s => !ports.FindConflicts(s).Any(c => IsWaiting(c.Owner, s)));
            ServiceSpec next = free.FirstOrDefault(s => !s.Annotations.GetStartDependencies().Any(d => MustWait(s, d)))
                ?? free.FirstOrDefault()
                ?? throw Reject(
                    $"the services {string.Join(" and ", rest.Select(static s => s.Annotations.Name))} are swapping ports: first deploy "
                        + "the stack with one service's ports removed"
                );
            ordered.Add(next);
            rest.Remove(next);
            waiting.Remove(next.Annotations.Name);
        }

        return ordered;

        bool MustWait(ServiceSpec spec, string dependency) =>
            waiting.Contains(dependency) && TaskSettings.MustComplete(spec.Annotations, dependency);

        bool IsWaiting(string owner, ServiceSpec spec) =>
            waiting.Contains(owner) && !string.Equals(owner, spec.Annotations.Name, StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>
    /// Rejects a service that would start writing to the volume of a service dropped from the file, which usually indicates a rename.
    /// </summary>
    /// <exception cref="SwarmException">Both services would write to the volume (FailedPrecondition).</exception>
    public static void RequireOneWriter(Stack stack, DeployedStack deployed)
    {
        HashSet<string> names = GetNames(stack);
        IEnumerable<string> conflicts =
            from old in deployed.Services
            let name = ObjectNaming.GetName(old)
            where old.Spec.Replicated?.Replicas != 0
            where !names.Contains(name) && LocalVolumes.GetSources(old.Spec.Task).Count > 0
            from spec in stack.Services
            from source in LocalVolumes.GetSources(spec.Task).Intersect(LocalVolumes.GetSources(old.Spec.Task))
            where LocalVolumes.IsShareable(source)
            where !LocalVolumes.GetSources(deployed.FindService(spec.Annotations.Name)?.Spec.Task).Contains(source)
            select $"{spec.Annotations.Name} would write to the volume {source} alongside {name}, which is no longer in the file. Two "
                + $"databases would corrupt it. Add --prune to remove {name} first, or --allow-two-writers (in C#: "
                + "StackDeployOptions.Prune or AllowTwoWriters)";
        if (conflicts.FirstOrDefault() is { } conflict)
        {
            throw Reject(conflict);
        }
    }

    /// <summary>Gets the names of a stack's services, which ignore case.</summary>
    public static HashSet<string> GetNames(Stack stack) =>
        new(stack.Services.Select(static s => s.Annotations.Name), StringComparer.OrdinalIgnoreCase);

    private static void RequireFree(Stack stack, NetworkSpec spec, DeployedStack deployed)
    {
        string name = spec.Annotations.Name;
        if (deployed.FindNetwork(name) is { } existing)
        {
            if (deployed.Networks.Contains(existing))
            {
                return;
            }

            throw Reject(
                $"network {name} exists, but does not belong to stack {stack.Name}: add external: true to the file, or use another name"
            );
        }

        var created = new Network { Spec = spec };
        foreach (Network other in deployed.AllNetworks.Where(n => !n.IsNodeLocal() && !created.IsNodeLocal()))
        {
            foreach (IPNetwork subnet in GetSubnets(created).Where(s => GetSubnets(other).Any(taken => IpRanges.Overlap(s, taken))))
            {
                throw Reject(
                    $"the subnet {subnet} of network {name} overlaps with network {ObjectNaming.GetName(other)}: use another subnet"
                        + (
                            deployed.Networks.Contains(other)
                                ? $", or run 'swarmctl stack rm {stack.Name}' " + "(in C#: RemoveStackAsync) and redeploy the stack"
                                : ""
                        )
                );
            }
        }
    }

    // Include the spec's subnets, because the allocator may not have processed the network yet.
    private static IEnumerable<IPNetwork> GetSubnets(Network network) =>
        network
            .GetSubnets()
            .Concat(
                (network.Spec?.Ipam?.Configs ?? [])
                    .Select(static c => IPNetwork.TryParse(c.Subnet, out IPNetwork subnet) ? subnet : default)
                    .Where(static s => s != default && !ClusterNetworkRules.IsSizeOnly(s))
            );

    private static SwarmException Reject(string message) => new(SwarmErrorCode.FailedPrecondition, message);
}
