// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Networking;
using Swarm.Networking.Internal;
using Swarm.Networking.Links;

namespace Swarm.Tests.Overlays;

/// <summary>A task on one of the hosts, in a named network namespace.</summary>
internal sealed class HostTask : IDisposable
{
    public HostTask(string name, int host, IReadOnlyList<IPAddress> addresses, string namespaceName)
    {
        Name = name;
        Host = host;
        Addresses = addresses;
        NamespaceName = namespaceName;
        Namespace = NetworkNamespace.Create(namespaceName);
        using (LinkClient links = Namespace.Run(static () => new LinkClient()))
        {
            links.Apply(static b => b.SetLink(1, new LinkSettings { IsUp = true }));
        }

        Server = new TaskServer(name, Namespace);
    }

    public string Name { get; }

    public int Host { get; }

    public IReadOnlyList<IPAddress> Addresses { get; }

    public string NamespaceName { get; }

    public NetworkNamespace Namespace { get; }

    public TaskServer Server { get; }

    /// <summary>Whether the task is one of the service's backends.</summary>
    public bool IsServing { get; set; } = true;

    public int Weight { get; set; } = 1;

    public void Dispose()
    {
        Server.Dispose();
        NetworkNamespace.Delete(NamespaceName);
        Namespace.Dispose();
    }
}
