// SPDX-License-Identifier: Apache-2.0
using Swarm.Docker.Tests.Networks;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.DockerClients.Tests;

/// <summary>Runs standalone containers next to services on a manager and a worker, using the Docker CLI.</summary>
public sealed class StandaloneContainerTests : IAsyncDisposable
{
    private const string Image = PrivateEngine.Image;

    private ApiCluster? _cluster;

    private ApiNode Manager => _cluster![1];

    private ApiNode Worker => _cluster![2];

    public ValueTask DisposeAsync() => _cluster?.DisposeAsync() ?? default;

    [Fact]
    public async Task Names_OfContainersAndTasks_ResolveOnTheOtherNode()
    {
        await StartAsync();
        string task = await StartServiceAsync("app", Manager);
        await Manager.SucceedAsync($"docker run --detach --name client --network shared {Image}");
        string id = await Worker.SucceedAsync(
            $"docker run --detach --name database --hostname box --network shared --network-alias pg {Image}"
        );
        string address = await GetAddressAsync(Worker, "database");
        async Task ResolveAsync(string expected, params string[] names)
        {
            foreach (string name in names)
            {
                await UntilResolvedAsync(Manager, task, name, expected);
                await UntilResolvedAsync(Manager, "client", name, expected);
            }
        }

        await ResolveAsync(address, "database", "pg", "box", id[..12], "database.shared", "PG.shared");
        await ResolveAsync("database.shared", address);

        // A task's container has names too.
        string taskName = (await Manager.SucceedAsync($"docker ps --filter id={task} --format '{{{{.Names}}}}'")).Trim();
        string taskAddress = await GetAddressAsync(Manager, task);
        foreach (string name in (string[])[task, taskName, $"{taskName}.shared", "tasks.app"])
        {
            await UntilResolvedAsync(Worker, "database", name, taskAddress);
        }

        await UntilResolvedAsync(Worker, "database", taskAddress, $"{taskName}.shared");

        await Worker.SucceedAsync("docker rename database store");
        await ResolveAsync(address, "store", "pg");
        await ResolveAsync("store.shared", address);
        await ResolveAsync("", "database");

        // The node catches up on changes that it missed, and the managers remember the names.
        await Worker.StopAsync();
        await Worker.SucceedAsync($"docker --host {Worker.Engine.Endpoint.OriginalString} rename store rows");
        await ResolveAsync(address, "store");
        await Worker.StartAsync();
        await Manager.RestartAsync();
        await ResolveAsync(address, "rows", "pg", "box");

        await Worker.SucceedAsync("docker network disconnect shared rows");
        await ResolveAsync("", "rows", "pg");
        await Worker.SucceedAsync("docker network connect --alias again shared rows");
        await ResolveAsync(await GetAddressAsync(Worker, "rows"), "rows", "again");
        await ResolveAsync("", "pg");
        await UntilResolvedAsync(Worker, "rows", "client", await GetAddressAsync(Manager, "client"));

        await Worker.SucceedAsync("docker stop rows");
        await ResolveAsync("", "rows", "again");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Names_ThatTheEngineCannotResolveAlone_ResolveAsInSwarmMode(bool isInstalled)
    {
        await StartAsync(isInstalled);
        string task = await StartServiceAsync("app", Worker);
        await Manager.SucceedAsync($"docker run --detach --name far --network shared --network-alias pool {Image}");
        await Worker.SucceedAsync(
            $"""
            set -e
            docker run --detach --name near --network shared --network-alias pool {Image}
            docker run --detach --name client --network shared --link far:sql --link later:near --dns 192.0.2.1 {Image}
            """
        );
        string far = await GetAddressAsync(Manager, "far");
        string near = await GetAddressAsync(Worker, "near");
        string both = string.Join(' ', ((string[])[far, near]).Order(StringComparer.Ordinal));
        await UntilResolvedAsync(Worker, task, "pool", both);
        await UntilResolvedAsync(Worker, "client", "pool", both);

        // A link is private to its container, hides the network's name, and may refer to a container that starts later.
        await UntilResolvedAsync(Worker, "client", "sql", far);
        await UntilResolvedAsync(Worker, "client", "sql.shared", far);
        string first = await Worker.SucceedAsync($"docker run --rm --network shared --link far:sql {Image} nslookup -type=a sql");
        Assert.Contains($"Address: {far}\n", first, StringComparison.Ordinal);
        await UntilResolvedAsync(Worker, "near", "sql", "");
        await Manager.SucceedAsync($"docker run --detach --name later --network shared {Image}");
        await UntilResolvedAsync(Worker, "client", "near", await GetAddressAsync(Manager, "later"));
        await Worker.RestartAsync();
        await UntilResolvedAsync(Worker, "client", "sql", far);
        await UntilResolvedAsync(Worker, task, "pool", both);

        // Once the alias is no longer shared, the task goes back to the engine's DNS server.
        await Worker.SucceedAsync("docker stop near");
        await UntilResolvedAsync(Worker, task, "pool", far);

        // A container keeps its remaining names when it leaves its first overlay network, and then its last.
        await Manager.SucceedAsync(
            $"docker network create --driver overlay --attachable second && docker run --detach --name other --network second {Image}"
        );
        await UntilAsync(Worker, "docker network connect second client && echo connected", "connected");
        await Worker.SucceedAsync("docker network disconnect shared client");
        await UntilResolvedAsync(Worker, "client", "other", (await Manager.SucceedAsync("docker exec other hostname -i")).Trim());
        await Worker.SucceedAsync(
            $"""
            set -e
            docker network create local
            docker run --detach --name neighbor --network local {Image}
            docker network connect local client
            docker network disconnect second client
            """
        );
        await UntilResolvedAsync(Worker, "client", "neighbor", (await Worker.SucceedAsync("docker exec neighbor hostname -i")).Trim());
    }

    [Fact]
    public async Task Network_OnEitherNode_IsAnOverlayWithPeers()
    {
        await StartAsync();
        foreach (ApiNode node in (ApiNode[])[Manager, Worker])
        {
            await node.SucceedAsync($"docker run --detach --network shared {Image}");
        }

        foreach (ApiNode node in (ApiNode[])[Manager, Worker])
        {
            await UntilAsync(
                node,
                "docker network ls --filter driver=overlay --format '{{.Name}} {{.Scope}}' | grep shared",
                "shared swarm"
            );
            await UntilAsync(node, "docker network inspect shared --format '{{.Scope}} {{.Driver}} {{.Attachable}}'", "swarm overlay true");
            await UntilAsync(
                node,
                "docker network inspect shared --format '{{range .Peers}}{{println .IP}}{{end}}' | sort | xargs",
                "10.99.0.1 10.99.0.2"
            );
        }
    }

    [Fact]
    public async Task Names_WhileTheNodeStopsOrCrashes_KeepResolving()
    {
        await StartAsync();
        await StartServiceAsync("db", Manager);
        string task = await StartServiceAsync("app", Worker);
        string docker = $"docker --host {Worker.Engine.Endpoint.OriginalString}";
        await Worker.SucceedAsync(
            $"""
            set -e
            docker run --detach --name client --network shared {Image}
            {docker} network create local
            {docker} run --detach --name neighbor --network local {Image}
            {docker} network connect local client
            """
        );
        LookupLoop Loop(string container, string name) =>
            new(name, script => Worker.SucceedAsync($"{docker} exec {container} sh -c \"$SCRIPT\"", ("SCRIPT", script)));
        LookupLoop[] loops = [Loop(task, "db"), Loop("client", "db")];
        Task ExpectAnswersAsync() => Task.WhenAll(loops.Select(static loop => loop.ExpectAnswersAsync()));
        await Task.WhenAll(loops.Select(static loop => loop.StartAsync()));

        foreach (Func<Task> stop in (Func<Task>[])[Worker.StopAsync, Worker.KillAsync])
        {
            await stop();
            await ExpectAnswersAsync();

            // Only the engine knows this name.
            await Worker.SucceedAsync($"{docker} exec client nslookup -type=a neighbor. | grep Name:");
            await Worker.StartAsync();
            await UntilDnsStandbysAsync(1);
            await ExpectAnswersAsync();
        }

        await StartServiceAsync("later", Manager);
        await UntilAsync(Worker, $"docker exec {task} nslookup -type=a later. | grep -c Name:", "1");
        await Worker.StopAsync();
        await Worker.SucceedAsync($"{docker} exec {task} nslookup -type=a later. | grep Name:");
        await Worker.SucceedAsync($"{docker} kill $({docker} ps --quiet)");
        await UntilDnsStandbysAsync(0);

        Task UntilDnsStandbysAsync(int count) =>
            UntilAsync(Worker, $"pgrep --count --full '^{_cluster!.Directory}/{Worker.Name}/networks/dns-standby'", $"{count}");
    }

    [Fact]
    public async Task Node_CalledWhileItWasStopped_ConnectsContainersAgain()
    {
        await StartAsync();
        await StartServiceAsync("app", Worker);
        await Worker.StopAsync();
        await Worker.SucceedAsync($"! docker --host {Worker.Engine.Endpoint.OriginalString} run --detach --network shared {Image}");
        await UntilStandbysAsync(1);

        await Worker.StartAsync();

        await StartServiceAsync("other", Worker);
        await UntilStandbysAsync(0);

        // The standby also exits with the last container, and with a crashed engine.
        await Worker.SucceedAsync($"docker run --detach --name last --network shared {Image}");
        await Worker.StopAsync();
        await UntilStandbysAsync(1);
        string docker = $"docker --host {Worker.Engine.Endpoint.OriginalString}";
        await Worker.SucceedAsync($"{docker} kill $({docker} ps --quiet)");
        await UntilStandbysAsync(0);
        await Worker.StartAsync();
        await StartServiceAsync("third", Worker);
        await Worker.StopAsync();
        await UntilStandbysAsync(1);
        await Worker.Engine.KillAsync(TestContext.Current.CancellationToken);
        await UntilStandbysAsync(0);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Engine_RestartedWithoutTheNode_HasItsContainersStartedLater(bool isInstalled)
    {
        await StartAsync(isInstalled);
        await StartServiceAsync("app", Worker);
        await Worker.SucceedAsync($"docker run --detach --name database --restart always --network shared {Image}");

        await Worker.StopAsync();
        await Worker.Engine.StopAsync(TestContext.Current.CancellationToken);
        string log = await File.ReadAllTextAsync(Path.Combine(Worker.Engine.Root, "dockerd.log"), TestContext.Current.CancellationToken);
        Assert.DoesNotContain("Unable to connect to plugin", log, StringComparison.Ordinal);
        Assert.DoesNotContain("Force shutdown", log, StringComparison.Ordinal);
        await UntilStandbysAsync(0);

        // The engine cannot connect the container without the node, which therefore starts it later.
        await Worker.Engine.RestartAsync(TestContext.Current.CancellationToken);
        await Worker.StartAsync();
        await UntilAsync(Worker, "docker inspect database --format '{{.State.Running}}'", "true");
        await Manager.SucceedAsync($"docker run --detach --name client --network shared {Image}");
        await UntilResolvedAsync(Manager, "client", "database", await GetAddressAsync(Worker, "database"));
    }

    [Fact]
    public async Task Socket_InAComposeContainer_LeadsToTheClusterAfterEveryKindOfRestart()
    {
        await StartAsync();
        await File.WriteAllTextAsync(
            Path.Combine(_cluster!.Directory, "compose.yml"),
            $$"""
            services:
              tool:
                container_name: tool
                image: {{Image}}
                restart: always
                network_mode: none
                read_only: true
                volumes: ["{{Manager.Engine.Endpoint.LocalPath}}:/var/run/docker.sock:ro"]
            """,
            TestContext.Current.CancellationToken
        );
        await Manager.SucceedAsync($"{Tool.Root}/artifacts/tools/docker/usr/bin/docker-compose --project-name tools up --detach");
        string holder = await File.ReadAllTextAsync(Path.Combine(Manager.Engine.Root, "holder.pid"), TestContext.Current.CancellationToken);
        string socket = $"/proc/{holder.Trim()}/root/proc/$(docker inspect tool --format '{{{{.State.Pid}}}}')/root/var/run/docker.sock";
        Task UntilConnectedAsync() => UntilAsync(Manager, $"docker --host unix://{socket} node ls --quiet | wc -l", "2");
        await UntilConnectedAsync();

        await Manager.RestartAsync();
        await UntilConnectedAsync();

        // The node keeps only the current copy, and the old one that the container still uses.
        await Manager.SucceedAsync($"docker restart tool && touch '{Manager.Socket}.containers'/unused{{1..20}}");
        for (int i = 0; i < 2; i++)
        {
            await Manager.RestartAsync();
            await UntilConnectedAsync();
        }

        Assert.Equal(2, Directory.GetFiles(Manager.Socket + ".containers").Length);

        // After a reboot, the sockets are gone and the engine starts first.
        await Manager.StopAsync();
        await Manager.Engine.StopAsync(TestContext.Current.CancellationToken);
        await Manager.SucceedAsync($"cd '{Manager.Socket}.containers' && {{ umount --lazy ./*; rm -r \"$PWD\"; }}");
        await Manager.Engine.RestartAsync(TestContext.Current.CancellationToken);
        await Manager.StartAsync();
        await UntilConnectedAsync();
    }

    [Fact]
    [Needs("traefik")]
    public async Task Traefik_WithTheSocketOfTheEngine_RoutesAStackOnBothNodes()
    {
        await StartAsync();
        await File.WriteAllTextAsync(
            Path.Combine(_cluster!.Directory, "stack.yml"),
            $$"""
            version: "3.8"
            services:
              web:
                image: {{Image}}
                command: web
                hostname: "{{"{{.Node.Hostname}}"}}"
                networks: [shared]
                deploy:
                  mode: global
                  labels:
                    traefik.enable: "true"
                    traefik.http.routers.web.rule: Host(`shop.test`)
                    traefik.http.services.web.loadbalancer.server.port: "80"
            networks:
              shared: { external: true }
            """,
            TestContext.Current.CancellationToken
        );

        // The binary needs the dynamic loader, which the test image lacks.
        string loader = string.Join(' ', ((string[])["/lib", "/lib64"]).Where(Directory.Exists).Select(static d => $"--volume {d}:{d}:ro"));
        await Manager.SucceedAsync(
            $"""
            set -e
            docker run --rm {loader} --volume {TestMachine.FindProgram("traefik")}:/bin/traefik:ro {Image} traefik version
            docker run --detach --name traefik --restart always --network shared --publish 8080:80 {loader} \
              --volume {Manager.Engine.Endpoint.LocalPath}:/var/run/docker.sock:ro --volume {TestMachine.FindProgram(
                "traefik"
            )}:/bin/traefik:ro \
              {Image} traefik --entrypoints.web.address=:80 --global.checknewversion=false \
              --providers.swarm.exposedbydefault=false --providers.swarm.refreshseconds=1
            docker stack deploy --resolve-image never --compose-file stack.yml shop
            """
        );
        Task UntilRoutedAsync(string host) =>
            UntilAsync(
                Manager,
                $"for i in 1 2 3 4; do curl --silent --max-time 5 --noproxy '*' --header 'Host: {host}' 10.99.0.1:8080; done | sort -u | xargs",
                "container node1 container node2"
            );

        await UntilRoutedAsync("shop.test");

        await Manager.RestartAsync();
        await Manager.SucceedAsync("docker service update --detach --label-add 'traefik.http.routers.web.rule=Host(`new.test`)' shop_web");
        await UntilRoutedAsync("new.test");
    }

    private async Task StartAsync(bool isInstalled = false)
    {
        _cluster = await ApiCluster.StartAsync(2, static _ => ["--keep-tasks"], sharesMounts: true, isInstalled);
        await _cluster.CreateSwarmAsync();
        await Manager.SucceedAsync("docker network create --driver overlay --attachable shared");
    }

    // The brackets keep the pattern from matching the script that contains it.
    private Task UntilStandbysAsync(int count) =>
        UntilAsync(Worker, $"pgrep --count --full '[s]tandby {_cluster!.Directory}/{Worker.Name}/'", $"{count}");

    private static Task UntilAsync(ApiNode node, string script, string expected) =>
        Eventually.TrueAsync(
            $"'{script}' prints '{expected}' on {node.Name}",
            async () => (await node.RunAsync(script)).Output.Trim() == expected,
            async () => $"{await node.RunAsync(script)}\n{(await node.RunAsync("docker ps --all --no-trunc")).Output}\n{node.Log}"
        );

    // Looks up a name's sorted addresses, or an address's name. An empty string means that there are none.
    private static Task UntilResolvedAsync(ApiNode node, string container, string query, string expected)
    {
        string type = query.StartsWith("10.", StringComparison.Ordinal) ? "" : "-type=a";
        return UntilAsync(
            node,
            $"docker exec {container} nslookup -timeout=1 {type} {query} | sed -n 's/^Address: //p; s/.*name = //p' | sort | xargs",
            expected
        );
    }

    private static async Task<string> GetAddressAsync(ApiNode node, string container) =>
        (await node.SucceedAsync($"docker inspect {container} --format '{{{{.NetworkSettings.Networks.shared.IPAddress}}}}'")).Trim();

    // Returns the short ID of the task's container.
    private async Task<string> StartServiceAsync(string name, ApiNode node)
    {
        await Manager.SucceedAsync(
            $"docker service create --detach --no-resolve-image --name {name} --network shared --constraint node.hostname=={node.Name} {Image}"
        );
        await UntilAsync(Manager, $"docker service ls --filter name={name} --format '{{{{.Replicas}}}}'", "1/1");
        return (await node.SucceedAsync($"docker ps --quiet --filter name={name}")).Trim();
    }
}
