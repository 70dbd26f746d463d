// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Creates the networks that each cluster has from the start: <c>ingress</c> for published ports, and <c>bridge</c> and <c>host</c>, which
/// exist on each node. Not thread-safe.
/// </summary>
/// <remarks>
/// Users can remove the ingress network, but not the other two. So these two show that the cluster already had an ingress network, and it
/// is not created again.
/// </remarks>
internal sealed class DefaultNetworks : IController
{
    private bool _mustCheck = true;

    public string Name => "default-networks";

    /// <summary>Gets whether the cluster created a network itself, or would create it again after a restore.</summary>
    /// <returns>True for an ingress network, and for the networks <c>bridge</c> and <c>host</c>.</returns>
    public static bool IsDefault(Network network)
    {
        ArgumentNullException.ThrowIfNull(network);
        return network.IsIngress() || IsPredefined(network);
    }

    public void Initialize(IControllerInitContext context)
    {
        // Reconcile checks the stored networks.
    }

    public void OnChanged(in StoreChange change, IStoreReader head) =>
        _mustCheck |= change is { Action: ChangeAction.Create, New: Cluster };

    public bool Reconcile(IControllerContext context)
    {
        if (_mustCheck && context.Head.Count<Cluster>() > 0 && !context.Head.All<Network>().Any(IsPredefined) && !context.TryUpdate(Create))
        {
            return true;
        }

        _mustCheck = false;
        return false;
    }

    private static bool IsPredefined(Network network) =>
        network.Spec?.Annotations is { } annotations && annotations.Labels.ContainsKey(NetworkObjects.PredefinedLabel);

    // The ingress network is the first one, so it gets the first address range. SwarmKit creates the same specs.
    private static void Create(IStoreTransaction tx)
    {
        if (NetworkUsers.FindIngress(tx) is null)
        {
            Add(
                tx,
                new NetworkSpec
                {
                    Annotations = new Annotations { Name = NetworkObjects.Ingress },
                    Ingress = true,
                    DriverConfig = new Driver(),
                    Ipam = new IPAMOptions { Driver = new Driver() },
                }
            );
        }

        foreach (string name in (string[])[NetworkObjects.Bridge, NetworkObjects.Host])
        {
            Add(
                tx,
                new NetworkSpec
                {
                    Annotations = new Annotations { Name = name, Labels = { [NetworkObjects.PredefinedLabel] = "true" } },
                    DriverConfig = new Driver { Name = name },
                }
            );
        }
    }

    // A cluster that SwarmKit created can already have a network with this name.
    private static void Add(IStoreTransaction tx, NetworkSpec spec)
    {
        if (tx.GetByName<Network>(spec.Annotations.Name) is null)
        {
            tx.Create(new Network { Id = tx.Ids.NewId(), Spec = spec });
        }
    }
}
