// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Hosting.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>Tests nodes whose custom identity store throws its own exception types.</summary>
public sealed class IdentityStoreErrorTests
{
    [Fact]
    public void Renewal_CertificateCannotBeSaved_IsTriedAgain()
    {
        using var world = new NodeWorld();
        world.Run(async () =>
        {
            SwarmNode manager = await world.StartAsync(world.AddMachine("a"));
            var vault = new UnreliableVault();
            SwarmNode worker = world.Node(world.AddMachine("b"), NodeWorld.WorkerOf(manager), identity: vault);
            await worker.StartAsync(TestContext.Current.CancellationToken);
            NodeCredentials before = worker.Credentials.Current!;
            string id = worker.NodeId;
            vault.Failures = 1;

            await manager.Manager!.Writer.SubmitAsync(
                "request a new certificate",
                tx =>
                {
                    Node node = tx.Get<Node>(id)!;
                    var rotate = new IssuanceStatus { State = IssuanceStatus.Types.State.Rotate };
                    tx.Update(node.WithCertificate(node.Certificate.WithStatus(rotate)));
                },
                TestContext.Current.CancellationToken
            );
            await world.WaitUntilAsync(() => worker.Credentials.Current != before);

            Assert.Contains(world.Log, static l => l.Contains("the vault is closed", StringComparison.Ordinal));
        });
    }

    private sealed class UnreliableVault : INodeIdentityStore
    {
        private readonly InMemoryNodeIdentityStore _inner = new();

        /// <summary>Gets or sets how many of the next <see cref="Save"/> calls fail.</summary>
        public int Failures { get; set; }

        public NodeCredentials? Load(JoinToken? expected) => _inner.Load(expected);

        public void Save(NodeCredentials credentials)
        {
            if (Failures-- > 0)
            {
                throw new InvalidOperationException("the vault is closed");
            }

            _inner.Save(credentials);
        }

        public CertificateKeyPair? LoadRoot() => _inner.LoadRoot();

        public void SaveRoot(CertificateKeyPair root) => _inner.SaveRoot(root);

        public IReadOnlyList<string> LoadManagers() => _inner.LoadManagers();

        public void SaveManagers(IReadOnlyList<string> addresses) => _inner.SaveManagers(addresses);
    }
}
