// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Manager.Tests.EndToEnd;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Testing;

namespace Swarm.Manager.Tests.Clients;

/// <summary>A manager running in simulated time, with clients on other hosts.</summary>
internal sealed class ClientsWorld
{
    private int _hosts;

    public ManagerWorld Manager { get; } = new();

    /// <summary>Gets the service as seen by a caller on the manager's machine.</summary>
    public Api.Ext.Clients.ClientsClient Local => new(Manager.Local.Invoker);

    public IReadOnlyList<string> Names =>
        [.. Manager.Ask(async () => await Local.ListAsync(new ListClientsRequest())).Clients.Select(static c => c.Name)];

    /// <summary>Creates a client with a new key.</summary>
    public ClientCredentials Create(string name, bool isReadOnly = false, TimeSpan? validity = null)
    {
        CertificateKeyPair key = Manager.Issuer.CreateRequest();
        CreateClientResponse created = Send(Request(name, key, isReadOnly, validity));
        return ClientCredentials.Create(Manager.Issuer, new CertificateKeyPair(created.Certificate, key.KeyPem), created.RootCertificate);
    }

    public CreateClientResponse Send(CreateClientRequest request) => Manager.Ask(async () => await Local.CreateAsync(request));

    public ClientInfo Revoke(string client) =>
        Manager.Ask(async () => await Local.RevokeAsync(new RevokeClientRequest { Client = client })).Client;

    /// <summary>Opens a second remote API endpoint that accepts every client, like a manager whose state is stale.</summary>
    public string AddOutdatedListener()
    {
        const string Address = "10.0.0.2:4242";
        Manager
            .Network.AddHost("10.0.0.2", Manager.Mailbox)
            .Listen(
                Address,
                Manager.Manager.RemoteServices,
                new NodeCredentialsSource(Manager.Bootstrap.Node),
                Manager.Mailbox,
                new CallerRules { Roles = Manager.Manager.GetAllowedCallers, WorkerClientRole = static _ => CallerRole.Client }
            );
        return Address;
    }

    /// <summary>Connects to the remote API from a new host.</summary>
    public CallInvoker Connect(ClientCredentials credentials) => Connect(RpcTrust.Client(credentials), ManagerWorld.Address);

    /// <summary>Connects to an address from a new host.</summary>
    public CallInvoker Connect(RpcTrust trust, string address)
    {
        string name = "laptop-" + ++_hosts;
        SimulatedHost host = Manager.Loop.AddHost(name);
        return Manager.Network.AddHost(name, host.Create("client")).CreateConnector(trust).Connect(address, SwarmRoleNames.Manager).Invoker;
    }

    public static CreateClientRequest Request(string name, CertificateKeyPair key, bool isReadOnly = false, TimeSpan? validity = null) =>
        new()
        {
            Name = name,
            ReadOnly = isReadOnly,
            Csr = key.CertificatePem,
            Validity = validity is { } time ? Duration.FromTimeSpan(time) : null,
        };
}
