// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Grpc.Core;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api.Objects;
using Swarm.Networking;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Networking.Tests.Docker;

/// <summary>Calls the plugin through its socket, as an engine does.</summary>
public sealed class DockerPluginTests : IAsyncLifetime
{
    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-").FullName;
    private readonly FakeContainerHost _host = new();
    private DockerPlugin _plugin = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string SocketPath => Path.Combine(_directory, "plugins", "swarm-n1.sock");

    public async ValueTask InitializeAsync()
    {
        _host.Connect();
        await StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _plugin.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public async Task Task_RunningContainer_KeepsItsLinkOverARestart()
    {
        IReadOnlyList<ContainerNetwork> networks = await _plugin.GetNetworksAsync(TaskOf("task1", "10.0.1.5"), Cancel);
        ContainerNetwork network = Assert.Single(networks);
        Assert.Equal(("net1", "back", "swarm-n1", "swarm-n1"), (network.Id, network.Name, network.Driver, network.AddressDriver));
        Assert.Equal([IPAddress.Parse("10.0.1.4")], network.DnsServers);
        await CreateNetworkAsync();
        Assert.Equal("10.0.1.5/24", await RequestAddressAsync("10.0.1.5"));
        await ConnectAsync("aaaaaaaaaaaa1", "10.0.1.5/24", network.EndpointOptions["swarm.ext.v1.task.id"]);
        Assert.Equal("task1", _host.Links["aaaaaaaaaaaa1"].Owner);

        // Someone deletes the container's link, and the node's kernel layer creates a new one.
        Assert.Empty(_plugin.Disconnected);
        _host.MachineLinks.Add(_host.Links["aaaaaaaaaaaa1"].Link);
        Assert.Equal(["aaaaaaaaaaaa1"], _plugin.Disconnected);

        IReadOnlyList<ContainerEndpoint> restored = await RestartAsync();
        Assert.Equal("aaaaaaaaaaaa1", Assert.Single(restored).Id);
        await _plugin.ReleaseAsync("task1", Cancel);
        Assert.Empty(_host.Links);
        Assert.Empty(await RestartAsync());
    }

    [Theory]
    [InlineData("[]", "10.0.1.4")]
    [InlineData("""[{"Proto":6,"Port":80,"HostPort":8080}]""", null)]
    public async Task Join_NetworkForPublishedPorts_IsTheWayToTheOutside(string enginePorts, string? gateway)
    {
        _host.Networks[0].Network.Spec.Ingress = true;
        await _plugin.GetNetworksAsync(TaskOf("task1", "10.0.1.5"), Cancel);
        await CreateNetworkAsync();
        await ConnectAsync("aaaaaaaaaaaa1", "10.0.1.5/24", "task1");

        JsonObject joined = await CallAsync(
            "NetworkDriver.Join",
            $$$"""{"EndpointID":"aaaaaaaaaaaa1","SandboxKey":"/run/none","Options":{"com.docker.network.portmap":{{{enginePorts}}}}}"""
        );
        Assert.Equal(gateway, (string?)joined["Gateway"]);
    }

    [Fact]
    [Level(TestLevel.Long)]
    [Needs(TestMachine.Root, "ip", "iptables", "nft")]
    public async Task Join_EngineHasCreatedTheNamespace_TheNodeAnswersDnsQueriesThere()
    {
        const string endpoint = "aaaaaaaaaaaa1";
        string name = $"swarm-test-{Environment.ProcessId}",
            file = $"/run/netns/{name}";
        using NetworkNamespace sandbox = NetworkNamespace.Create(name);
        try
        {
            await CreateNetworkAsync();
            Assert.Null((await CreateEndpointAsync(endpoint, await RequestAddressAsync("")))["Err"]);
            JsonObject joined = await CallAsync("NetworkDriver.Join", $$"""{"EndpointID":"{{endpoint}}","SandboxKey":"{{file}}"}""");

            Assert.Null(joined["StaticRoutes"]);
            Assert.Equal((file, true), (_host.Links[endpoint].Namespace, _host.Links[endpoint].HasDnsServer));
            Assert.True(Assert.Single(await RestartAsync()).HasDnsServer);
        }
        finally
        {
            NetworkNamespace.Delete(name);
        }
    }

    [Fact]
    public async Task Join_IsCanceled_HasAReason()
    {
        await _plugin.GetNetworksAsync(TaskOf("task1", "10.0.1.5"), Cancel);
        await CreateNetworkAsync();
        await ConnectAsync("aaaaaaaaaaaa1", "10.0.1.5/24", "task1");

        var join = new PluginRequest { EndpointId = "aaaaaaaaaaaa1" };
        PluginResponse? response = await _plugin.HandleAsync("NetworkDriver.Join", join, new CancellationToken(canceled: true));
        MessageAssert.Mentions(response?.Err, "request was canceled");
    }

    [Fact]
    public async Task Attach_ManyContainersAtOnce_HaveDifferentAddressesAndReturnThem()
    {
        await CreateNetworkAsync();
        string[] addresses = await Task.WhenAll(
            Enumerable
                .Range(0, 20)
                .Select(async i =>
                {
                    string address = await RequestAddressAsync("");
                    await ConnectAsync($"aaaaaaaaaaaa{i}", address);
                    return address;
                })
        );
        Assert.Equal(20, addresses.Distinct().Count());
        Assert.Equal(20, _host.Links.Count);
        Assert.Equal(20, _plugin.Endpoints.Count);

        // The engine was killed, so it never reports that the containers stopped.
        await _plugin.RemoveEndpointsAsync([.. _plugin.Endpoints.Take(1)], Cancel);
        foreach (string address in addresses)
        {
            await CallAsync("IpamDriver.ReleaseAddress", $$"""{"PoolID":"net1/10.0.1.0/24","Address":"{{address.Split('/')[0]}}"}""");
        }

        await WaitForNoTasksAsync();
        Assert.Empty(_host.Links);
    }

    [Fact]
    public async Task Attach_ContainerJoins_TheExecutorCanFindIt()
    {
        int changes = 0;
        _plugin.Changed += (_, _) => changes++;
        await CreateNetworkAsync();
        await _plugin.GetNetworksAsync(TaskOf("task1", "10.0.1.5"), Cancel);
        await ConnectAsync("aaaaaaaaaaaa1", "10.0.1.5/24", "task1");
        Assert.Equal(0, changes);

        await ConnectAsync("bbbbbbbbbbbb2", await RequestAddressAsync(""));

        Assert.Equal(1, changes);
        Assert.Equal("bbbbbbbbbbbb2", Assert.Single(_plugin.Attachments).Key);
        Assert.Equal(_host.Tasks.Single().Id, _plugin.Attachments["bbbbbbbbbbbb2"]);
    }

    [Fact]
    public async Task Attach_RequestedAddress_IsSentToTheManagers()
    {
        await CreateNetworkAsync();

        Assert.Equal("10.0.1.77/24", await RequestAddressAsync("10.0.1.77"));
    }

    [Fact]
    public async Task Attach_AddressOfARunningTask_IsRejectedAndTheTaskStaysConnected()
    {
        await _plugin.GetNetworksAsync(TaskOf("task1", "10.0.1.5"), Cancel);
        await CreateNetworkAsync();
        await ConnectAsync("aaaaaaaaaaaa1", "10.0.1.5/24", "task1");

        // The engine sends these requests for docker run --ip 10.0.1.5.
        string address = await RequestAddressAsync("10.0.1.5");
        JsonObject rejected = await CreateEndpointAsync("bbbbbbbbbbbb1", address);

        Assert.Contains("address 10.0.1.5 is in use by task task1", (string?)rejected["Err"], StringComparison.Ordinal);
        Assert.Equal("aaaaaaaaaaaa1", Assert.Single(_host.Links).Key);
        Assert.Equal("aaaaaaaaaaaa1", Assert.Single(_plugin.Endpoints));
    }

    [Fact]
    public async Task Attach_RejectedByTheManagers_HasTheirReason()
    {
        _host.Rejection = new Status(StatusCode.FailedPrecondition, "the network back has no free address");

        JsonObject response = await CallAsync("IpamDriver.RequestAddress", """{"PoolID":"net1/10.0.1.0/24","Address":""}""");
        Assert.Equal("the network back has no free address", (string?)response["Error"]);
    }

    [Fact]
    public async Task Attach_WithoutManager_FailsWithWhatToDo()
    {
        await RestartAsync(TimeSpan.FromMilliseconds(100));
        _host.Disconnect();

        JsonObject response = await CallAsync("IpamDriver.RequestAddress", """{"PoolID":"net1/10.0.1.0/24","Address":""}""");
        Assert.Contains("no manager is responding", (string?)response["Error"], StringComparison.Ordinal);

        // The executor retries only the errors that name the driver.
        Assert.Contains("swarm-n1", (string?)response["Error"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Stop_WhileAContainerDetaches_AnswersTheRemainingCalls()
    {
        var time = new FakeTimeProvider();
        await _plugin.DisposeAsync();
        _plugin = new DockerPlugin(CreateOptions(), NullLogger.Instance, time);
        await _plugin.StartAsync(_host, Cancel);
        await CallAsync("NetworkDriver.Leave", "{}");

        Task stopped = _plugin.DisposeAsync().AsTask();
        await CallAsync("IpamDriver.ReleaseAddress", """{"PoolID":"net1/10.0.1.0/24","Address":"10.0.1.5"}""");

        Assert.False(stopped.IsCompleted);
        await Eventually.TrueAsync(() =>
        {
            time.Advance(TimeSpan.FromSeconds(1));
            return stopped.IsCompleted;
        });
        await StartAsync();
    }

    [Fact]
    public async Task Request_UnknownOrInvalid_HasAnHttpError()
    {
        Assert.Equal(HttpStatusCode.NotFound, (await SendAsync("NetworkDriver.GwAllocCheck", "{}")).StatusCode);
        Assert.Equal(HttpStatusCode.BadRequest, (await SendAsync("NetworkDriver.Join", "no JSON")).StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await SendAsync("Plugin.Activate", "")).StatusCode);
    }

    [Fact]
    public async Task Request_WithTheEmptyHostOfAnEngine_IsAccepted()
    {
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await socket.ConnectAsync(new UnixDomainSocketEndPoint(SocketPath), Cancel);
        await using var stream = new NetworkStream(socket);
        await stream.WriteAsync(
            "POST /Plugin.Activate HTTP/1.1\r\nHost: \r\nContent-Length: 0\r\nConnection: close\r\n\r\n"u8.ToArray(),
            Cancel
        );

        using var reader = new StreamReader(stream);
        Assert.StartsWith("HTTP/1.1 200 ", await reader.ReadToEndAsync(Cancel), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Attachable_Networks_FollowTheNode()
    {
        int changes = 0;
        _plugin.Changed += (_, _) => changes++;
        Assert.Equal("back", Assert.Single(_plugin.Networks!).Name);

        _plugin.OnChanged();
        Assert.Equal(0, changes);
        _host.Networks = [FakeContainerHost.Create("net2", "private", isAttachable: false)];
        _plugin.OnChanged();
        Assert.Equal(1, changes);
        Assert.Empty(_plugin.Networks!);
    }

    [Fact]
    public async Task Networks_InTheEngine_DescribeThePluginForTheTimeWithoutTheNode()
    {
        // An engine only reads the address if there is no socket. An invalid address keeps it from waiting.
        string file = Path.Combine(_directory, "specs", "swarm-n1.json");
        Assert.False(File.Exists(file));
        await CreateNetworkAsync();
        JsonNode description = JsonNode.Parse(await File.ReadAllTextAsync(file, Cancel))!;
        Assert.Equal(": the node with the driver swarm-n1 is not running. Start swarmd", (string?)description["Addr"]);

        File.Delete(file);
        await RestartAsync();
        Assert.True(File.Exists(file));
        await CallAsync("NetworkDriver.DeleteNetwork", """{"NetworkID":"engine1"}""");
        Assert.False(File.Exists(file));
    }

    [Fact]
    public async Task Start_WithoutPluginFolder_RejectsTasksWithTheReason()
    {
        // A file is in the way of the directory.
        string file = Path.Combine(_directory, "file");
        await File.WriteAllTextAsync(file, "", Cancel);
        await using var plugin = new DockerPlugin(
            new NodeNetworksOptions
            {
                StateDirectory = _directory,
                DockerPluginDirectory = file,
                DockerPluginSpecDirectory = _directory,
            },
            NullLogger.Instance,
            TimeProvider.System
        );
        await plugin.StartAsync(_host, Cancel);

        TaskControllerException error = await Assert.ThrowsAsync<TaskControllerException>(() =>
            plugin.GetNetworksAsync(TaskOf("task1", "10.0.1.5"), Cancel)
        );
        Assert.Contains($"cannot create {file}", error.Message, StringComparison.Ordinal);
        Assert.Empty(await plugin.GetNetworksAsync(new ClusterTask { Id = "task2" }, Cancel));
        Assert.Null(plugin.Networks);
    }

    [Fact]
    public async Task Start_AnotherNodeHasTheSameName_FirstNodeKeepsTheDriver()
    {
        DockerPlugin first = _plugin;
        await StartAsync();
        await using DockerPlugin second = _plugin;
        _plugin = first;

        Assert.Equal(("swarm-n1", ""), (first.Driver, second.Driver));
        TaskControllerException error = await Assert.ThrowsAsync<TaskControllerException>(() =>
            second.GetNetworksAsync(TaskOf("task1", "10.0.1.5"), Cancel)
        );
        MessageAssert.Mentions(error.Message, "another node", "state directory");
    }

    [Fact]
    public async Task Standby_NodeIsRunning_LeavesItsSocketAlone()
    {
        await DockerPluginStandby.RunAsync(CreateOptions(), static () => Assert.Fail("The standby took the socket."), Cancel);

        Assert.Equal([SocketPath], Directory.GetFiles(Path.GetDirectoryName(SocketPath)!));
        await CreateNetworkAsync();
    }

    [Fact]
    public async Task Start_LinkToARunningStandby_TakesTheSocketBack()
    {
        await _plugin.DisposeAsync();
        PluginResponse rejection = PluginResponse.Fail("stopped") with { IsUnavailable = true };
        await using PluginServer standby = await PluginServer.StartAsync(
            SocketPath + "-1",
            (_, _, _) => Task.FromResult<PluginResponse?>(rejection),
            Cancel
        );
        File.CreateSymbolicLink(SocketPath, SocketPath + "-1");
        using HttpResponseMessage rejected = await SendAsync("Plugin.Activate", "");
        Assert.Equal((HttpStatusCode.ServiceUnavailable, true), (rejected.StatusCode, rejected.Headers.ConnectionClose));

        await StartAsync();

        await CreateNetworkAsync();
    }

    private static ClusterTask TaskOf(string id, string address) =>
        new()
        {
            Id = id,
            Networks =
            {
                new NetworkAttachment
                {
                    Network = FakeContainerHost.Create("net1", "back", isAttachable: true).Network,
                    Addresses = { address + "/24" },
                },
            },
        };

    private NodeNetworksOptions CreateOptions(TimeSpan? wait = null) =>
        new()
        {
            StateDirectory = _directory,
            Owner = "n1",
            DockerPluginDirectory = Path.GetDirectoryName(SocketPath)!,
            DockerPluginSpecDirectory = Path.Combine(_directory, "specs"),
            MaxNetworkWait = wait ?? TestLimits.Hang,
        };

    private async Task<IReadOnlyList<ContainerEndpoint>> StartAsync(TimeSpan? wait = null)
    {
        _plugin = new DockerPlugin(CreateOptions(wait), NullLogger.Instance, TimeProvider.System);
        _host.OnChanged = _plugin.OnChanged;
        return await _plugin.StartAsync(_host, Cancel);
    }

    private async Task<IReadOnlyList<ContainerEndpoint>> RestartAsync(TimeSpan? wait = null)
    {
        await _plugin.DisposeAsync();
        return await StartAsync(wait);
    }

    private async Task CreateNetworkAsync() =>
        Assert.Null(
            (
                await CallAsync(
                    "NetworkDriver.CreateNetwork",
                    """{"NetworkID":"engine1","Options":{"com.docker.network.generic":{"swarm.ext.v1.network.id":"net1"}}}"""
                )
            )["Err"]
        );

    private async Task<string> RequestAddressAsync(string address) =>
        (string)(await CallAsync("IpamDriver.RequestAddress", $$"""{"PoolID":"net1/10.0.1.0/24","Address":"{{address}}"}"""))["Address"]!;

    // The engine passes on the options that the container was created with. User containers have no task.
    private Task<JsonObject> CreateEndpointAsync(string endpoint, string address, string? taskId = null)
    {
        string options = taskId is null ? "{}" : $$"""{"swarm.ext.v1.task.id":"{{taskId}}"}""";
        return CallAsync(
            "NetworkDriver.CreateEndpoint",
            $$$"""{"NetworkID":"engine1","EndpointID":"{{{endpoint}}}","Options":{{{options}}},"Interface":{"Address":"{{{address}}}"}}"""
        );
    }

    private async Task ConnectAsync(string endpoint, string address, string? taskId = null)
    {
        Assert.Null((await CreateEndpointAsync(endpoint, address, taskId))["Err"]);
        JsonObject joined = await CallAsync(
            "NetworkDriver.Join",
            $$"""{"NetworkID":"engine1","EndpointID":"{{endpoint}}","SandboxKey":"/run/none/{{endpoint}}"}"""
        );
        Assert.Equal(_host.Links[endpoint].Link, (string?)joined["InterfaceName"]!["SrcName"]);
    }

    private async Task WaitForNoTasksAsync()
    {
        var removed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Action plugin = _host.OnChanged;
        _host.OnChanged = () =>
        {
            plugin();
            Check();
        };
        Check();
        await removed.Task.WaitAsync(TestLimits.Hang, Cancel);

        void Check()
        {
            if (_host.Tasks.Count == 0)
            {
                removed.TrySetResult();
            }
        }
    }

    private async Task<JsonObject> CallAsync(string method, string body)
    {
        HttpResponseMessage response = await SendAsync(method, body);
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        return (JsonObject)JsonNode.Parse(await response.Content.ReadAsStringAsync(Cancel))!;
    }

    private async Task<HttpResponseMessage> SendAsync(string method, string body)
    {
        using var client = new HttpClient(new SocketsHttpHandler { ConnectCallback = OpenAsync });
        return await client.PostAsync(new Uri($"http://plugin/{method}"), new StringContent(body, Encoding.UTF8), Cancel);
    }

    private async ValueTask<Stream> OpenAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await socket.ConnectAsync(new UnixDomainSocketEndPoint(SocketPath), cancellationToken);
        return new NetworkStream(socket, ownsSocket: true);
    }
}
