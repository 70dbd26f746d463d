// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Swarm.Api;
using Swarm.Client;
using Swarm.Core;

namespace Load.Sweep;

/// <summary>Steps for what only the managers store. No node can run the services, so that the engine's cost hides nothing.</summary>
internal sealed class ObjectSteps(SweepNode node, SweepTable table, Random random)
{
    private const string Image = "localhost/sweep:1";
    private const string Nowhere = "node.labels.none==yes";

    private SwarmClient Client => node.Client;

    public async Task ServicesAsync(int count)
    {
        string[] names = CreateNames(count);
        List<string> ids = [];
        await EachAsync("create services", "C#", names, async name => ids.Add((await Client.Services.CreateAsync(CreateService(name))).Id));
        await table.MeasureAsync("list services", "C#", count, () => Client.Services.ListAsync());
        await table.MeasureAsync("list services", "swarmctl", count, () => node.CtlAsync("service", "ls"));
        await table.MeasureAsync("list services", "Docker API", count, () => node.DockerAsync("services?status=true"));
        await table.MeasureAsync("list services", "dashboard", count, () => node.FollowDashboardAsync("live", until: ids[^1]));
        await table.MeasureAsync("list tasks", "swarmctl", count, () => node.CtlAsync("task", "ls"));
        await table.MeasureAsync("list tasks", "Docker API", count, () => node.DockerAsync("tasks"));
        await table.MeasureAsync("explain one service", "swarmctl", count, () => node.CtlAsync("service", "why", names[0]));
        await table.MeasureAsync("explain one service", "dashboard", count, () => node.DashboardAsync($"services/{ids[0]}"));
        await table.MeasureAsync("overview", "dashboard", count, () => node.DashboardAsync("overview"));
        await table.MeasureAsync("preview a change", "dashboard", count, () =>
            node.DashboardAsync("actions/preview", $$"""{"kind":"scale","id":"{{ids[0]}}","replicas":9}""")
        );
        await EachAsync("inspect services by name", "Docker API", names, name => node.DockerAsync($"services/{name}"));
        await EachAsync("update services", "C#", ids, id => Client.Services.EditAsync(id, static spec => spec.Replicated.Replicas++));
        await BackupAsync(count);
        await EachAsync("remove services", "C#", ids, id => Client.Services.RemoveAsync(id));
        await EachAsync("create services", "Docker API", names, name =>
            node.DockerAsync(
                "services/create",
                JsonSerializer.Serialize(
                    new
                    {
                        Name = name,
                        TaskTemplate = new { ContainerSpec = new { Image }, Placement = new { Constraints = (string[])[Nowhere] } },
                    }
                )
            )
        );
        await table.MeasureAsync("remove services", "swarmctl", count, () => node.CtlAsync(["service", "rm", .. names]));
    }

    public async Task SecretsAsync(int count)
    {
        string[] names = CreateNames(count);
        await EachAsync("create secrets", "Docker API", names, name =>
            node.DockerAsync("secrets/create", JsonSerializer.Serialize(new { Name = name, Data = CreateBytes(random.Next(20, 2_000)) }))
        );
        await table.MeasureAsync("list secrets", "C#", count, () => Client.Secrets.ListAsync());
        await table.MeasureAsync("list secrets", "swarmctl", count, () => node.CtlAsync("secret", "ls"));
        await table.MeasureAsync("list secrets", "Docker API", count, () => node.DockerAsync("secrets"));
        await table.MeasureAsync("list secrets", "dashboard", count, () => node.DashboardAsync("objects"));
        await table.MeasureAsync("remove secrets", "swarmctl", count, () => node.CtlAsync(["secret", "rm", .. names]));
    }

    public async Task StacksAsync(int count)
    {
        string file = Path.Combine(node.Folder, "compose.yaml");
        string[] names = CreateNames(count);
        await File.WriteAllTextAsync(
            file,
            JsonSerializer.Serialize(
                new
                {
                    services = names.ToDictionary(
                        static name => name,
                        name => new
                        {
                            image = Image,
                            environment = CreateNames(5),
                            configs = (string[])[name],
                            volumes = (string[])[$"{name}:/data"],
                            deploy = new { placement = new { constraints = (string[])[Nowhere] } },
                        }
                    ),
                    configs = names.ToDictionary(static name => name, static name => new { content = name }),
                    volumes = names.ToDictionary(static name => name, static _ => new { }),
                }
            )
        );
        string stack = CreateNames(1)[0];
        string[] deploy = ["stack", "deploy", "--detach", "--resolve-image=never", "-c", file, stack];
        await table.MeasureAsync("deploy a stack", "swarmctl", count, () => node.CtlAsync(deploy));
        await table.MeasureAsync("deploy it again", "swarmctl", count, () => node.CtlAsync(deploy));
        await table.MeasureAsync("list its tasks", "swarmctl", count, () => node.CtlAsync("stack", "ps", stack));
        await table.MeasureAsync("list its volumes", "dashboard", count, () => node.DashboardAsync("objects"));
        await table.MeasureAsync("remove a stack", "swarmctl", count, () => node.CtlAsync("stack", "rm", stack));
    }

    public async Task ResourcesAsync(int count)
    {
        var kind = new ResourceKind<string[], string[]>("sweep");
        string[] names = CreateNames(count);
        await EachAsync("create resources", "C#", names, name => Client.Resources.CreateAsync(kind, name, CreateNames(10)));
        await table.MeasureAsync("list resources", "C#", count, () => Client.Resources.ListAsync(kind));
        await table.MeasureAsync("list resources", "swarmctl", count, () => node.CtlAsync("resource", "ls", kind.Name));
        await EachAsync("remove resources", "C#", names, name => Client.Resources.RemoveAsync(kind, name, force: true));
    }

    private async Task BackupAsync(int count)
    {
        string file = Path.Combine(node.Folder, $"{CreateNames(1)[0]}.backup");
        var key = new BackupKey(Convert.ToHexString(CreateBytes(32)));
        await table.MeasureAsync("back up services", "C#", count, () => Client.Backups.SaveAsync(file, new() { Key = key }));
        await table.MeasureAsync("merge that backup", "C#", count, () =>
            Client.Backups.RestoreAsync(file, new() { Key = key, Merge = true })
        );
    }

    private ServiceSpec CreateService(string name) =>
        ServiceBuilder.Replicated(name, random.Next(1, 4)).Image(Image).Constraint(Nowhere).Label("team", CreateNames(1)[0]).Build();

    private Task EachAsync(string step, string through, IReadOnlyList<string> items, Func<string, Task> run) =>
        table.MeasureAsync(step, through, items.Count, async () =>
        {
            foreach (string item in items)
            {
                await run(item);
            }
        });

    private string[] CreateNames(int count) =>
        [.. Enumerable.Range(0, count).Select(_ => random.GetString("abcdefghijklmnopqrstuvwxyz", random.Next(10, 20)))];

    private byte[] CreateBytes(int count)
    {
        byte[] bytes = new byte[count];
        random.NextBytes(bytes);
        return bytes;
    }
}
