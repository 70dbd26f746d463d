// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Client;
using Swarm.Core;
using Swarm.Tests.Engines;

namespace Load.Sweep;

/// <summary>Steps that need a container. The CPU time of the engine and the container is not counted.</summary>
internal sealed class ContainerSteps(SweepNode node, SweepTable table, Random random)
{
    private const int Port = 8000;

    private SwarmClient Client => node.Client;

    public async Task LogsAsync(int lines)
    {
        string name = random.GetHexString(12, lowercase: true);
        ServiceHandle service = await Client.Services.CreateAsync(
            ServiceBuilder
                .Replicated(name)
                .Container(c =>
                    c.Image(PrivateEngine.Image)
                        .Command(
                            "sh",
                            "-c",
                            $"trap exit TERM; seq {lines} | sed 's/$/ {random.GetHexString(60)}/'; echo last; sleep 999 & wait"
                        )
                )
        );
        await service.WaitAsync();
        var selector = new LogSelector { ServiceIds = { service.Id } };
        await Client.Logs.ReadAsync(selector, new() { Follow = true }).FirstAsync(static line => line.Data.Span.StartsWith("last"u8));

        await table.MeasureAsync("read logs", "C#", lines, async () => await Client.Logs.ReadAsync(selector).CountAsync());
        await table.MeasureAsync("read logs", "swarmctl", lines, () => node.CtlAsync("service", "logs", name));
        await table.MeasureAsync("read logs", "Docker API", lines, () => node.DockerAsync($"services/{name}/logs?stdout=1"));
        await table.MeasureAsync("read logs", "dashboard", lines, () =>
            node.FollowDashboardAsync($"logs?service={service.Id}&tail={lines}", until: "\"last")
        );
        await Client.Services.RemoveAsync(service.Id);
    }

    public async Task FilesAsync(int count)
    {
        string folder = Directory.CreateDirectory(Path.Combine(node.Folder, random.GetHexString(12))).FullName;
        for (int i = 0; i < count; i++)
        {
            string directory = Directory.CreateDirectory(Path.Combine(folder, "in", $"{random.Next(count / 10)}")).FullName;
            await File.WriteAllTextAsync(Path.Combine(directory, random.GetHexString(16)), random.GetHexString(random.Next(8_000)));
        }

        Sandbox box = await OpenAsync(Sandbox.Image(PrivateEngine.Image).SuspendWhenIdle(TimeSpan.FromHours(1)));
        DataSnapshot? snapshot = null;
        await table.MeasureAsync("upload files", "C#", count, () => box.Files.UploadAsync($"{folder}/in", "/work"));
        await table.MeasureAsync("list files", "C#", count, async () => await box.Files.ListAsync("/work", recursive: true).CountAsync());
        await table.MeasureAsync("download files", "C#", count, () => box.Files.DownloadAsync("/work", $"{folder}/out"));
        await table.MeasureAsync("download files", "swarmctl", count, () => node.CtlAsync("cp", $"{box.Id}:/work", $"{folder}/copy"));
        await table.MeasureAsync("snapshot files", "C#", count, async () => snapshot = await box.SnapshotAsync());
        await table.MeasureAsync("export a snapshot", "C#", count, () => Client.Snapshots.ExportAsync(snapshot!.Id, Stream.Null));
        await table.MeasureAsync("restore a snapshot", "C#", count, () => box.RestoreAsync(snapshot!));
        await box.RemoveAsync();
        await Client.Snapshots.RemoveAsync(snapshot!.Id);
        Directory.Delete(folder, recursive: true);
    }

    public async Task CommandsAsync(int count)
    {
        Sandbox box = await OpenAsync(
            Sandbox
                .Image(PrivateEngine.Image)
                .Command("nc", "-ll", "-p", $"{Port}", "-e", "cat")
                .ReadyOnPort(Port)
                .AllowDomains("allowed.test")
        );
        await RepeatAsync("run commands", () => box.ExecAsync(["echo", random.GetHexString(40)]));
        await RepeatAsync("connect to a sandbox", async () =>
        {
            await using Stream connection = await box.ConnectAsync(Port);
            byte[] data = new byte[random.Next(1, 4_000)];
            await connection.WriteAsync(data);
            await connection.ReadExactlyAsync(data);
        });

        // The proxy refuses these before it looks up the name, so nothing leaves the machine.
        await table.MeasureAsync("refuse requests in the proxy", "C#", count, () =>
            box.ExecAsync(["sh", "-c", $"for i in $(seq {count}); do wget -q http://denied$i.test/; done"])
        );
        await box.RemoveAsync();

        Task RepeatAsync(string step, Func<Task> run) => table.MeasureAsync(step, "C#", count, async () =>
            {
                for (int i = 0; i < count; i++)
                {
                    await run();
                }
            });
    }

    private Task<Sandbox> OpenAsync(SandboxBuilder spec) => Client.Sandboxes.GetOrCreateAsync(random.GetHexString(12), spec);
}
