// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;
using Swarm.Client;
using Swarm.Core;
using Swarm.Jobs;

namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the first example in each package's README, and any other examples that don't need a cluster.</summary>
public sealed partial class PackageReadmeTests(PackageReadmeTests.ShopCluster shop)
    : IClassFixture<PackageReadmeTests.ShopCluster>,
        IDisposable
{
    // Package → a pattern for the output of its first example.
    private static readonly Dictionary<string, string> Outputs = new(StringComparer.Ordinal)
    {
        ["Swarm.Agent"] = @"^I am hello\.1\.",
        ["Swarm.Api"] = "^web: from 3 to 5\nread-only clients may send it: False$",
        ["Swarm.Client"] = "^5/5$",
        ["Swarm.Compose"] = "^shop_web is deployed$",
        ["Swarm.Core"] = "^web reserves 536870912 bytes$",
        ["Swarm.Dashboard"] = "^Open http://localhost:5000/swarm/.*#.+\nlistens$",
        ["Swarm.DistributedLock"] = "^$",
        ["Swarm.EntityFrameworkCore"] = "^$",
        ["Swarm.FusionCache"] = "^$",
        ["Swarm.SignalR"] = "^$",
        ["Swarm.EngineApi"] = "^listens$",
        ["Swarm.Gateway"] = "^listens$",
        ["Swarm.Hosting"] = "^(copy [12] is running\n){2}$",
        ["Swarm.Jobs"] = "^confirmed order 7$",
        ["Swarm.Jobs.Abstractions"] = "^confirmed order 7$",
        ["Swarm.Jobs.Client"] = "^0 jobs are waiting$",
        ["Swarm.Manager"] = "^SWMTKN-1-",
        ["Swarm.Networking"] = @"^IPVS: \w+, nftables: (True|False), best balancer: ",
        ["Swarm.Node"] = "^(replica [12] is running\n){2}$",
        ["Swarm.Raft"] = "^committed: set x 1$",
        ["Swarm.Raft.Hosting"] = "^result 42, value 42$",
        ["Swarm.Rpc"] = "^-----BEGIN CERTIFICATE-----",
        ["Swarm.Runtime"] = "^$",
        ["Swarm.Runtime.Process"] = "^$",
        ["Swarm.Scheduler"] = @"^(web\.[12]: node-[12]\n){2}web\.3: no suitable node \(insufficient resources on 2 nodes",
        ["Swarm.ServiceDiscovery"] = "^service shop\n",
        ["Swarm.Store"] = @"^password: 1 change in entry \d+$",
        ["Swarm.Testing"] = @"^(slot \d+ runs on node-\d\n){30}$",
        ["Swarm.Unix"] = "^$",
    };

    // Swarm.Aspire.Tests runs the example that needs Aspire, and Swarm.Docker.Tests runs the one that needs an engine. The
    // Swarm.Agent.Networking example would change this machine's network, so it is only compiled.
    private static readonly string[] NotHere =
    [
        "Swarm.Agent.Networking",
        "Swarm.Api.Generators",
        "Swarm.Aspire",
        "Swarm.Guest",
        "Swarm.Runtime.Docker",
    ];

    private readonly string _home = Directory.CreateTempSubdirectory("readme-").FullName;

    public static TheoryData<string> Packages =>
        [
            .. Directory
                .EnumerateFiles(Path.Combine(Tool.Root, "src"), "*.csproj", SearchOption.AllDirectories)
                .Select(static project => Path.GetFileNameWithoutExtension(project))
                .Except(NotHere)
                .Order(StringComparer.Ordinal),
        ];

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [Theory]
    [MemberData(nameof(Packages))]
    public async Task FirstExample_OfAPackage_Runs(string package)
    {
        string readme = $"src/{package}/README.md";
        string example = DocumentedCode.First(readme);
        (string From, string To)[] replacements = await ReplacementsAsync(example);

        string printed = await DocumentedCode.RunAsync(
            readme,
            example,
            [
                DocumentedCode.StateIn($"{_home}/node"),
                .. replacements.Where(r => r.From.Length > 0 && example.Contains(r.From, StringComparison.Ordinal)),
            ]
        );

        Assert.Matches(Outputs[package], printed);
    }

    [Theory]
    [InlineData("Swarm.Core", "new ThreadPoolMailboxFactory()")]
    public async Task Example_EndsWithoutAnError(string package, string words) =>
        Assert.Empty(await DocumentedCode.RunAsync($"src/{package}/README.md", words));

    [Fact]
    public async Task Rpc_SavesTheCertificateOfANode()
    {
        string certificates = Path.Combine(_home, "certificates");

        await DocumentedCode.RunAsync("src/Swarm.Rpc/README.md", "ClusterCa.Create(", ("/var/lib/my-cluster/certificates", certificates));

        Assert.NotEmpty(Directory.GetFiles(certificates));
    }

    private static string WaitFor(string output) =>
        $$"""
            using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
            using var limit = new CancellationTokenSource({{TestLimits.HangSeconds}}000);
            while (!System.Text.RegularExpressions.Regex.IsMatch(Console.Output, @"{{output}}"))
            {
                await timer.WaitForNextTickAsync(limit.Token);
            }
            """;

    private static async Task<string> IdAsync(string flag) => (await Tool.RunProgramAsync("id", null, flag)).Succeeded().Output.Trim();

    // Points the examples at this test's paths and cluster. Programs that would run until stopped exit once they have started.
    private async Task<(string From, string To)[]> ReplacementsAsync(string example) =>
        [
            ("/var/lib/", _home + "/"),
            ("/dev/shm/", _home + "/"),
            ("user: 65534", $"user: {await IdAsync("-u")}"),
            ("group: 65534", $"group: {await IdAsync("-g")}"),
            ("/var/run/swarmd.sock", shop.Cluster.Socket),
            ("10.0.0.1:4242", shop.Cluster.Address),
            ("SWMTKN-1-...", shop.Cluster.WorkerToken),
            (ClientFileName().Match(example).Value, $"\"{shop.ClientFile}\""),
            (".Image(\"nginx\")", ".Process(\"/bin/sleep\", \"100000\")"),
            // This cluster runs no containers.
            ("await deployment.WaitAsync();", ""),
            ("Console.ReadLine();", WaitFor("I am ")),
            (
                "await builder.Build().RunAsync();",
                $$"""
                using IHost host = builder.Build();
                await host.StartAsync();
                {{WaitFor(@"(.+\n){2}")}}
                await host.StopAsync();
                """
            ),
            (
                RunWebApplication().Match(example).Value,
                $"""
                app.Urls.Add("http://unix:{_home}/web.sock");
                await app.StartAsync();
                Console.WriteLine("listens");
                await app.StopAsync();
                await app.DisposeAsync();
                """
            ),
        ];

    [GeneratedRegex(@"""\w+\.swarm""")]
    private static partial Regex ClientFileName();

    [GeneratedRegex(@"await app\.RunAsync\(.*\);")]
    private static partial Regex RunWebApplication();

    /// <summary>
    /// A manager with a client, the <c>shop</c> web server, and the <c>hello</c> service, which is waiting for a suitable node.
    /// </summary>
    public sealed class ShopCluster : IAsyncLifetime
    {
        internal ProcessCluster Cluster { get; private set; } = null!;

        internal string ClientFile => Path.Combine(Cluster.Directory, "readme.swarm");

        public async ValueTask InitializeAsync()
        {
            Cluster = await ProcessCluster.StartAsync(workers: 0);
            await using var swarm = new SwarmClient(Cluster.Socket);
            (await swarm.Clients.CreateAsync("readme")).Save(ClientFile);
            await swarm.Services.CreateAsync(ServiceBuilder.Replicated("hello").Work("hello"));
            await swarm.Services.CreateAsync(
                ServiceBuilder.Replicated("shop").Process(static process => process.Command(Tool.Replica).RunningWhenListening())
            );
            await swarm.Services.WaitAsync("shop", new ServiceWaitOptions { Timeout = TestLimits.Hang });
        }

        public ValueTask DisposeAsync() => Cluster.DisposeAsync();
    }
}
