// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api;
using Swarm.Client;
using Swarm.Core;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Details;
using Swarm.Samples.Swarmctl;
using Swarm.Testing;

namespace Swarm.Ctl.Tests;

/// <summary>C#, swarmctl, the dashboard and the metrics give the same answer to what a dead machine would cost.</summary>
public sealed class DataAgreementTests : IAsyncLifetime
{
    private const string OnWorker = "node.hostname==node-2";

    private TestCluster _cluster = null!;

    private SwarmClient Client => _cluster.Client;

    public async ValueTask InitializeAsync() =>
        _cluster = await TestCluster.StartAsync(
            new TestClusterOptions
            {
                Workers = 1,
                ConfigureNode = static n => n.UseFakeImage("app", static p => p.RunUntilKilledAsync()).Services.AddMetrics(),
            }
        );

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task EverySurface_Agrees_WhileTheNodeIsUp_Down_AndRemoved()
    {
        ServiceSpec db = ServiceBuilder.Replicated("db").Container(static c => c.Image("app").Volume("rows", "/data")).Constraint(OnWorker);
        await (await Client.Services.CreateAsync(db)).WaitAsync();
        DataSnapshot snapshot = await Client.Volumes.SnapshotAsync("rows");
        await (await OpenAsync("ana", "home")).SuspendAsync();
        await OpenAsync("bob", "notes");
        string worker = _cluster.Nodes[1].Id;

        await AssertAgreementAsync("node-2", ["node-1", "node-2"], ["volume notes", "volume rows", "workspace bob"]);

        await _cluster.StopAsync(_cluster.Nodes[1]);
        await _cluster.Writer.SubmitAsync("down", tx =>
            tx.Update(tx.Get<Api.Objects.Node>(worker)!.WithStatus(new NodeStatus { State = NodeStatus.Types.State.Down }))
        );
        await AssertAgreementAsync("node-2 DOWN", ["node-1"], ["volume notes", "volume rows", "workspace bob"]);

        (await CtlAsync("node rm node-2")).FailedWith("volume notes, volume rows, workspace 'bob'");
        MessageAssert.Mentions((await CtlAsync("node rm --force node-2")).Error, "volume notes, volume rows", "volume restore", "bob");
        await _cluster.WaitUntilAsync("bob is lost", static state =>
            Manager.SandboxRecords.Find(state, Manager.SandboxRecords.GetKey("bob"))!.Info.Exit is not null
        );
        await _cluster.WaitForIdleAsync();
        await AssertAgreementAsync("node-2 REMOVED", ["node-1"], []);

        async Task AssertAgreementAsync(string place, string[] holders, string[] lastCopies)
        {
            Dictionary<string, LocalVolume> volumes = (await Client.Volumes.ListLocalAsync()).ToDictionary(static v => v.Name);

            // A workspace that was lost without a snapshot will never mount its volume again.
            string bob = lastCopies.Length > 0 ? "workspace bob" : "";
            Assert.Equal(
                ["home: workspace ana (suspended), True", $"notes: {bob}, False", "rows: service db, False"],
                volumes.Values.Select(static v => $"{v.Name}: {string.Join(", ", v.Users)}, {v.IsSnapshotCurrent}")
            );
            Assert.Equal((snapshot.Id, null), (volumes["rows"].Snapshot!.Id, volumes["notes"].Snapshot));
            Assert.Equal(holders, volumes["rows"].Snapshot!.NodeIds.Select(NameOf).Order());
            Assert.Equal(holders, (await Client.Sandboxes.FindAsync("ana"))!.Protection.Snapshot!.NodeIds.Select(NameOf).Order());
            Assert.Equal(lastCopies, (await Client.Nodes.ListLastCopiesAsync(worker)).Select(static copy => copy.ToString()));

            string[] rows = (await CtlAsync("volume ls")).Succeeded().Output.Split('\n');
            IReadOnlyList<ObjectRow> objects = (await new ClusterReader(Client).ReadObjectsAsync(default)).Volumes;
            NodeDataPage page = await new NodeDataReader(Client, worker).ReadAsync(default);
            List<string> metrics = ReadMetrics();
            foreach (LocalVolume volume in volumes.Values)
            {
                string[] on = [.. volume.Snapshot?.NodeIds ?? []];
                string saved = on.Length == 0 ? "none" : $"on {string.Join(", ", on.Select(NameOf))}";
                string users = volume.Users.Count == 0 ? "-" : string.Join(", ", volume.Users);
                string details = (await CtlAsync($"volume inspect {volume.Name}")).Succeeded().Output;
                MessageAssert.Mentions(rows.Single(row => row.Contains($" {volume.Name} ")), place, users, saved);
                MessageAssert.Mentions(
                    details,
                    place,
                    users,
                    $"{volume.Protection}".ToUpperInvariant(),
                    volume.IsLastCopy ? "yes" : "no",
                    saved
                );

                VolumeCopy listed = Assert.Single(objects.Single(row => row.Name == volume.Name).Copies);
                foreach (VolumeCopy copy in (VolumeCopy[])[listed, page.Volumes.Single(row => row.Id == volume.Name).Copy!])
                {
                    Assert.Equal(
                        (worker, volume.IsNodeLost, volume.IsLastCopy, volume.Snapshot?.CreatedAt, volume.IsSnapshotCurrent),
                        (copy.NodeId, copy.IsNodeLost, copy.IsLastCopy, copy.SavedAt, copy.IsSnapshotCurrent)
                    );
                    Assert.Equal(on, copy.SavedOn);
                    Assert.Equal(volume.Users.Select(static user => user.Name), copy.Users.Select(static user => user.Name));
                }
            }

            Assert.Contains($"volume.snapshot.time rows node-2 db {snapshot.CreatedAt.ToUnixTimeSeconds()}", metrics);
            Assert.Contains($"volume.snapshot.copies rows node-2 db {holders.Length}", metrics);
            Assert.Contains("volumes node-2 none 2", metrics);
            Assert.Contains($"volumes node-2 {volumes["home"].Protection.ToString().ToLowerInvariant()} 1", metrics);
            bool hasLosses = lastCopies.Length > 0;
            Assert.Equal(hasLosses ? ["2 volumes: notes, rows", "1 workspace: bob"] : [], page.Losses);
            Assert.Equal(
                hasLosses ? ["last_copies node-2 volume 2", "last_copies node-2 workspace 1"] : [],
                metrics.Where(static line => line.StartsWith("last_copies node-2", StringComparison.Ordinal)).Order()
            );
            if (hasLosses)
            {
                Assert.Contains(string.Join(", ", lastCopies), (await CtlAsync("node inspect node-2")).Succeeded().Output);
            }
        }
    }

    private string NameOf(string id) => _cluster.Nodes.Single(node => node.Id == id).Name;

    private Task<Sandbox> OpenAsync(string id, string volume) =>
        Client.Sandboxes.GetOrCreateAsync(
            id,
            Sandbox.Image("app").SuspendWhenIdle(TimeSpan.FromHours(1)).Constraint(OnWorker).Container(c => c.Volume(volume, "/home"))
        );

    private List<string> ReadMetrics()
    {
        const string Prefix = "swarm.cluster.";
        List<string> lines = [];
        IMeterFactory meters = _cluster.Leader.Services.GetRequiredService<IMeterFactory>();
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter.Scope == meters && instrument.Name.StartsWith(Prefix, StringComparison.Ordinal))
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>(
            (instrument, value, tags, _) =>
            {
                IEnumerable<object?> own = tags.ToArray().Where(static tag => !tag.Key.Contains('.')).Select(static tag => tag.Value);
                lines.Add($"{instrument.Name[Prefix.Length..]} {string.Join(' ', own)} {value}");
            }
        );
        listener.Start();
        listener.RecordObservableInstruments();
        return lines;
    }

    private async Task<CtlResult> CtlAsync(string words)
    {
        using var output = new StringWriter { NewLine = "\n" };
        using var error = new StringWriter { NewLine = "\n" };
        var cli = new Cli(output, error, TimeProvider.System, _ => new SwarmClient(Client.Invoker), live: false);
        int exit = await App.RunAsync(cli, words.Split(' ')).WaitAsync(TestLimits.Hang);
        return new CtlResult(exit, output.ToString(), error.ToString());
    }
}
