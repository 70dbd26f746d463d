// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Creates a cluster's default networks: <c>ingress</c> for published ports, and the node-local <c>bridge</c> and <c>host</c>. Not
/// thread-safe.
/// </summary>
/// <remarks>
/// Users can remove the ingress network but not the other two. Their presence shows that the defaults were already created, so a removed
/// ingress network stays removed.
/// </remarks>
internal sealed class DefaultNetworks : IController
{
    private bool _mustCheck = true;

    public string Name => "default-networks";

    /// <summary>Checks whether a network is one that the cluster creates automatically, including after a restore.</summary>
    /// <returns>True for an ingress network and for the <c>bridge</c> and <c>host</c> networks.</returns>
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

    // Create the ingress network first so that it gets the first subnet. The specs match SwarmKit's.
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

    // A cluster created by SwarmKit may already have a network with this name.
    private static void Add(IStoreTransaction tx, NetworkSpec spec)
    {
        if (tx.GetByName<Network>(spec.Annotations.Name) is null)
        {
            tx.Create(new Network { Id = tx.Ids.NewId(), Spec = spec });
        }
    }
}
