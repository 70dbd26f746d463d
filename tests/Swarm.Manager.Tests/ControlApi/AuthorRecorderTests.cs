// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using ServiceBuilder = Swarm.Core.ServiceBuilder;

namespace Swarm.Manager.Tests.ControlApi;

public sealed class AuthorRecorderTests
{
    [Theory]
    [InlineData(CallerRole.Manager, "n1", "", "", "manager one")]
    [InlineData(CallerRole.Manager, "n1", "Docker%20API", "", "Docker API on one")]
    [InlineData(CallerRole.Manager, "n1", "dashboard", "ana", "ana (dashboard on one)")]
    [InlineData(CallerRole.Client, "c1", "", "", "client ci")]
    [InlineData(CallerRole.Client, "c1", "", "ana", "client ci")]
    [InlineData(CallerRole.Client, "c1", "dashboard", "ana", "client ci (not verified: ana, dashboard)")]
    [InlineData(CallerRole.Client, "c1", "x)%0Amanager%1B", "", "client ci (not verified: xmanager)")]
    [InlineData(CallerRole.Client, "n1", "dashboard", "ana", "worker one (not verified: ana, dashboard)")]
    public async Task Author_OfEachCaller_StartsWithWhatItsCertificateProves(
        CallerRole role,
        string id,
        string tool,
        string user,
        string expected
    )
    {
        using ControlHarness harness = await StartAsync(role, id);
        harness.Context.RequestHeaders.Add("swarm-tool", tool);
        harness.Context.RequestHeaders.Add("swarm-user", user);

        await harness.CreateSecretAsync("password");

        Assert.Equal(expected, Assert.Single(Read(harness)).Author);
    }

    [Fact]
    public async Task Records_OfChanges_LeaveOutRejectedAndRepeatedRequests()
    {
        using ControlHarness harness = await StartAsync(CallerRole.Client, "c1");
        Service web = await harness.CreateServiceAsync(ServiceBuilder.Replicated("web").Image("web:1"));
        await Assert.ThrowsAsync<SwarmException>(() => harness.CreateServiceAsync(ServiceBuilder.Replicated("web").Image("web:1")));
        web = (await harness.UpdateServiceAsync(web, static _ => { })).Service;
        web = (await harness.UpdateServiceAsync(web, static spec => spec.Replicated.Replicas = 2)).Service;
        await harness.Control.UpdateService(
            new()
            {
                ServiceId = web.Id,
                ServiceVersion = web.Meta.Version,
                Rollback = UpdateServiceRequest.Types.Rollback.Previous,
            },
            harness.Context
        );
        await harness.Control.RemoveService(new() { ServiceId = web.Id }, harness.Context);
        Node node = harness.State.Get<Node>("n1")!;
        await harness.Control.UpdateNode(
            new()
            {
                NodeId = "n1",
                NodeVersion = node.Meta.Version,
                Spec = node.Spec.WithAvailability(NodeSpec.Types.Availability.Drain),
            },
            harness.Context
        );

        Assert.Equal(
            [
                "Changed node one availability: drain",
                "Removed service web ",
                "RolledBack service web ",
                "Changed service web ",
                "Created service web ",
            ],
            Read(harness).Select(static r => $"{r.Action} {r.Kind} {r.Name} {r.Summary}")
        );
    }

    [Fact]
    public async Task Records_BeyondTheLimit_ReplaceTheOldest_ButRevisionsKeepTheirAuthors()
    {
        using ControlHarness harness = await StartAsync(CallerRole.Client, "c1");
        Service web = await harness.CreateServiceAsync(ServiceBuilder.Replicated("web").Image("web:1"));
        harness.Context.SetCaller(new CallerIdentity(CallerRole.Manager, "n1"));
        web = (await harness.UpdateServiceAsync(web, static spec => spec.Replicated.Replicas = 2)).Service;

        await Task.WhenAll(Enumerable.Range(0, ManagerRecords.MaxChanges).Select(i => harness.CreateSecretAsync($"s{i}")));

        Assert.Equal(Enumerable.Repeat("secret", ManagerRecords.MaxChanges), Read(harness).Select(static r => r.Kind));
        Assert.Equal(["client ci", "manager one"], RevisionHistory.Read(harness.State, web).Select(static r => r.Author));
    }

    [Fact]
    public async Task Records_OfAClient_CannotBeWrittenOrRemoved()
    {
        using ControlHarness harness = await StartAsync(CallerRole.Client, "c1");
        Service web = await harness.CreateServiceAsync(ServiceBuilder.Replicated("web").Image("web:1"));
        Resource stored = Assert.Single(harness.State.ResourcesByKind(ManagerRecords.ChangeKind));
        var forged = new CreateResourceRequest
        {
            Annotations = new Annotations { Name = ManagerRecords.GetChangePrefix(web.Id) + "forged" },
            Kind = ManagerRecords.ChangeKind,
            Payload = Any.Pack(
                new ChangeRecord
                {
                    Author = "manager one",
                    ObjectId = web.Id,
                    SpecVersion = web.SpecVersion.Index,
                }
            ),
        };

        await ControlRules.ResourceReserved.RejectsAsync(() => harness.Control.CreateResource(forged, harness.Context));
        await ControlRules.ResourceReserved.RejectsAsync(() =>
            harness.Control.RemoveResource(new() { ResourceId = stored.Id }, harness.Context)
        );
        await harness.Control.CreateExtension(new() { Annotations = new Annotations { Name = "own" } }, harness.Context);
        forged.Kind = "own";
        await harness.Control.CreateResource(forged, harness.Context);
        web = (await harness.UpdateServiceAsync(web, static spec => spec.Replicated.Replicas = 2)).Service;

        Assert.Equal(["client ci", "client ci"], RevisionHistory.Read(harness.State, web).Select(static r => r.Author));
    }

    private static IEnumerable<ChangeRecord> Read(ControlHarness harness) =>
        ManagerRecords.ReadChanges(harness.State.All<Resource>()).Select(static r => r.Record);

    private static async Task<ControlHarness> StartAsync(CallerRole role, string id)
    {
        ControlHarness harness = await ControlHarness.StartAsync();
        await harness.PutClusterAsync();
        await harness.PutAsync(
            new Node
            {
                Id = "n1",
                Spec = new NodeSpec(),
                Description = new NodeDescription { Hostname = "one" },
            }
        );
        await harness.Writer.SubmitAsync(
            "client",
            static tx => ClientRecords.Create(tx, new ClientInfo { Id = "c1", Name = "ci" }, 1),
            TestContext.Current.CancellationToken
        );
        harness.Context.SetCaller(new CallerIdentity(role, id));
        return harness;
    }
}
