// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Text.Json;
using Swarm.Api.Ext;

namespace Swarm.Agent.Networking.Tests.Docker;

/// <summary>Replays the requests of Docker Engine 20.10 against the driver, in their original order.</summary>
public class DriverProtocolTests
{
    private const string EngineNetwork = "7d86d31b1478e7cca9ebed7e73aa0fdeec46c5ca29497431d3007d2d9e15ed99";
    private const string Endpoint = "628cadb8bcb92de107b2a1e516cbffe463e321f548feb37697cce00ad694f21a";
    private const string Options =
        """{"com.docker.network.enable_ipv6":false,"com.docker.network.generic":{"swarm.ext.v1.network.id":"net1"}}""";

    private static readonly IPAddress _address = IPAddress.Parse("10.0.1.5");
    private readonly DriverState _state = new();
    private readonly List<NetworkTask> _tasks = [];
    private DockerNetworkDriver _driver;

    public DriverProtocolTests() => _driver = new DockerNetworkDriver("swarm-n1", _state);

    [Theory]
    [InlineData("Plugin.Activate", """{"Implements":["NetworkDriver","IpamDriver"]}""")]
    [InlineData("NetworkDriver.GetCapabilities", """{"Scope":"local","ConnectivityScope":"global"}""")]
    [InlineData("IpamDriver.GetCapabilities", """{"RequiresMACAddress":false,"RequiresRequestReplay":false}""")]
    [InlineData("IpamDriver.GetDefaultAddressSpaces", """{"LocalDefaultAddressSpace":"swarm-n1","GlobalDefaultAddressSpace":"swarm-n1"}""")]
    [InlineData("NetworkDriver.EndpointOperInfo", """{"Value":{}}""")]
    [InlineData("NetworkDriver.Leave", "{}")]
    [InlineData("NetworkDriver.DiscoverNew", "{}")]
    [InlineData("NetworkDriver.DiscoverDelete", "{}")]
    [InlineData("NetworkDriver.ProgramExternalConnectivity", "{}")]
    [InlineData("NetworkDriver.RevokeExternalConnectivity", "{}")]
    [InlineData("NetworkDriver.AllocateNetwork", "{}")]
    [InlineData("NetworkDriver.FreeNetwork", "{}")]
    [InlineData("IpamDriver.ReleasePool", "{}")]
    public void Handle_RequestWithoutState_HasAFixedResponse(string method, string response) =>
        Assert.Equal(response, Respond(method, "{}"));

    [Fact]
    public void Handle_UnknownMethod_DoesNotExist() => Assert.Null(Handle("NetworkDriver.GwAllocCheck", "{}"));

    [Fact]
    public void Handle_ContainerOfATask_IsConnectedWithItsAddress()
    {
        _driver.Hold("net1", _address, new AddressHolder("task1", IsAttachment: false));
        CreateNetwork();
        Assert.Equal("""{"Interface":{"MacAddress":"02:42:0a:00:01:05"}}""", CreateEndpoint());

        var connect = Assert.IsType<DriverStep.Connect>(Join());
        ContainerEndpoint endpoint = connect.Endpoint;
        Assert.Equal((Endpoint, "net1", "task1", "swc628cadb8bcb9"), (endpoint.Id, endpoint.NetworkId, endpoint.Owner, endpoint.Link));
        Assert.Equal([_address], endpoint.Addresses);
        Assert.Equal("""{"InterfaceName":{"SrcName":"swc628cadb8bcb9","DstPrefix":"eth"}}""", Write(connect.Response));

        Assert.Equal("{}", Respond("NetworkDriver.Leave", Ids()));
        Assert.Equal(Endpoint, Assert.IsType<DriverStep.Disconnect>(Handle("NetworkDriver.DeleteEndpoint", Ids())).EndpointId);
        Assert.Empty(_state.Endpoints);
        Assert.Equal("{}", Respond("NetworkDriver.DeleteNetwork", $$"""{"NetworkID":"{{EngineNetwork}}"}"""));
        Assert.Empty(_state.Networks);
    }

    [Fact]
    public void Handle_ContainerOfAnInternalTask_IsSavedAsInternal()
    {
        _tasks.Add(new NetworkTask { Id = "task1", IsInternal = true });
        _driver.Hold("net1", _address, new AddressHolder("task1", IsAttachment: false));
        CreateNetwork();
        CreateEndpoint();

        string saved = JsonSerializer.Serialize(_state, DriverStateJson.Default.DriverState);

        DriverState loaded = JsonSerializer.Deserialize(saved, DriverStateJson.Default.DriverState)!;
        Assert.True(loaded.Endpoints[Endpoint].ToContainer(Endpoint).IsInternal);
    }

    [Fact]
    public void Handle_SecondEndpointWithTheSameAddress_ReplacesTheFirst()
    {
        _driver.Hold("net1", _address, new AddressHolder("task1", IsAttachment: false));
        CreateNetwork();
        _state.Endpoints["bbbbbbbbbbbb"] = new DriverEndpoint("net1", ["10.0.1.5"], "task1", IsAttachment: false);
        _state.Endpoints["cccccccccccc"] = new DriverEndpoint("net2", ["10.0.1.5"], "task2", IsAttachment: false);

        var replace = Assert.IsType<DriverStep.Replace>(
            Handle(
                "NetworkDriver.CreateEndpoint",
                $$$"""
                {"NetworkID":"{{{EngineNetwork}}}","EndpointID":"{{{Endpoint}}}","Interface":{"Address":"10.0.1.5/24"},
                 "Options":{"swarm.ext.v1.task.id":"task1"}}
                """
            )
        );
        Assert.Equal(["bbbbbbbbbbbb"], replace.EndpointIds);
        Assert.Equal([Endpoint, "cccccccccccc"], _state.Endpoints.Select(static e => e.Key));
    }

    [Fact]
    public void Handle_ContainerWithoutATask_IsRejected()
    {
        CreateNetwork();

        Assert.Contains("--attachable", CreateEndpoint(), StringComparison.Ordinal);
        Assert.Empty(_state.Endpoints);
    }

    [Theory]
    [InlineData("")]
    [InlineData("task2")]
    public void Handle_AddressOfAnotherTask_IsRejected(string task)
    {
        _tasks.Add(TaskWith("task1", "service1", "fd00::5/64"));
        _driver.Hold("net1", _address, new AddressHolder("attachment1", IsAttachment: true));
        CreateNetwork();
        _state.Endpoints["bbbbbbbbbbbb"] = new DriverEndpoint("net1", ["fd00::5"], "task1", IsAttachment: false);

        Assert.Contains("fd00::5 is in use by task task1", CreateEndpoint(task: task, ipv6: "fd00::5/64"), StringComparison.Ordinal);
        Assert.Equal("bbbbbbbbbbbb", Assert.Single(_state.Endpoints).Key);
    }

    [Fact]
    public void Handle_OtherMacAddress_IsRejected()
    {
        _driver.Hold("net1", _address, new AddressHolder("task1", IsAttachment: false));
        CreateNetwork();

        Assert.Contains("--mac-address", CreateEndpoint("02:42:ac:11:00:02"), StringComparison.Ordinal);
        Assert.Equal("""{"Interface":{}}""", CreateEndpoint("02:42:0A:00:01:05"));
    }

    [Fact]
    public void Handle_NetworkThatUsersCreated_IsRejected()
    {
        string request =
            $$$"""{"NetworkID":"{{{EngineNetwork}}}","Options":{"com.docker.network.generic":{}},"IPv4Data":[],"IPv6Data":[]}""";

        Assert.Contains("swarmctl network create", Respond("NetworkDriver.CreateNetwork", request), StringComparison.Ordinal);
        Assert.Contains(
            "swarmctl network create",
            Respond("IpamDriver.RequestPool", """{"Pool":"10.0.1.0/24","Options":null}"""),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Handle_AddressesOfAnAttachableNetwork_ComeFromTheManagers()
    {
        Assert.Equal(
            """{"PoolID":"net1/10.0.1.0/24","Pool":"10.0.1.0/24"}""",
            Respond(
                "IpamDriver.RequestPool",
                """{"AddressSpace":"swarm-n1","Pool":"10.0.1.0/24","SubPool":"","Options":{"swarm.ext.v1.network.id":"net1"},"V6":false}"""
            )
        );
        Assert.Equal("""{"Address":"10.0.1.1/24"}""", RequestAddress("10.0.1.1", "com.docker.network.gateway"));

        // A user's container gets any address, or the requested one.
        Assert.Equal(new DriverStep.Attach("net1", IPNetwork.Parse("10.0.1.0/24"), null), HandleAddress(""));
        Assert.Equal(new DriverStep.Attach("net1", IPNetwork.Parse("10.0.1.0/24"), _address), HandleAddress("10.0.1.5"));

        // Tasks already have an address. After a restart, it is only available from the network content stream.
        _tasks.Add(TaskWith("task1", "service1", "10.0.1.5/24"));
        Assert.Equal("""{"Address":"10.0.1.5/24"}""", RequestAddress("10.0.1.5"));
        Assert.Equal("{}", Respond("IpamDriver.ReleaseAddress", """{"PoolID":"net1/10.0.1.0/24","Address":"10.0.1.5"}"""));
    }

    [Fact]
    public void Handle_ContainerOfAUser_SharesTheOwnerInAllNetworks()
    {
        _driver.Hold("net1", _address, new AddressHolder("attachment1", IsAttachment: true));
        CreateNetwork();
        CreateEndpoint(task: "");

        _driver.EngineDnsServers = [IPAddress.Parse("192.0.2.53")];
        ContainerEndpoint endpoint = Assert.IsType<DriverStep.Connect>(Join()).Endpoint;
        Assert.Equal("/var/run/docker/netns/0a1b2c3d4e5f", endpoint.Owner);
        Assert.Equal(_driver.EngineDnsServers, endpoint.DnsServers);

        // Only a container's first network handles its DNS queries.
        _state.Endpoints["aaaaaaaaaaaa"] = _state.Endpoints[Endpoint] with { Sandbox = null };
        Assert.Empty(
            Assert
                .IsType<DriverStep.Connect>(
                    Handle("NetworkDriver.Join", """{"EndpointID":"aaaaaaaaaaaa","SandboxKey":"/var/run/docker/netns/0a1b2c3d4e5f"}""")
                )
                .Endpoint.DnsServers
        );
        Assert.Equal(
            new DriverStep.Detach("attachment1"),
            Handle("IpamDriver.ReleaseAddress", """{"PoolID":"net1/10.0.1.0/24","Address":"10.0.1.5"}""")
        );
    }

    [Fact]
    public void Handle_SecondAddressOfAContainer_BelongsToTheSameAttachment()
    {
        _driver.Hold("net1", IPAddress.Parse("fd00::5"), new AddressHolder("attachment1", IsAttachment: true, IsFree: true));
        const string request = """{"PoolID":"net1/fd00::/64","Address":"","Options":{}}""";

        Assert.Equal("""{"Address":"fd00::5/64"}""", Respond("IpamDriver.RequestAddress", request));
        Assert.IsType<DriverStep.Attach>(Handle("IpamDriver.RequestAddress", request));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Handle_AfterARestart_KnowsEndpointsAndNetworks(bool isStateLost)
    {
        _driver.Hold("net1", _address, new AddressHolder("task1", IsAttachment: false));
        CreateNetwork();
        CreateEndpoint();
        Join();
        DriverState saved = JsonSerializer.Deserialize(
            JsonSerializer.Serialize(_state, DriverStateJson.Default.DriverState),
            DriverStateJson.Default.DriverState
        )!;
        Assert.Equal("task1", Assert.Single(saved.Endpoints).Value.ToContainer(Endpoint).Owner);

        // The engine doesn't re-create its networks. If the state is lost, the task's address identifies the network.
        _driver = new DockerNetworkDriver("swarm-n1", isStateLost ? new DriverState() : saved);
        _tasks.Add(TaskWith("task2", "service1", "10.0.1.5/24"));
        Assert.Equal("""{"Interface":{"MacAddress":"02:42:0a:00:01:05"}}""", CreateEndpoint(task: "task2"));
        Assert.Equal(
            ("net1", "task2"),
            (Assert.IsType<DriverStep.Connect>(Join()).Endpoint.NetworkId, _driver.State.Endpoints[Endpoint].TaskId)
        );
        Assert.Equal([Endpoint], _driver.Release("task2"));
    }

    [Fact]
    public void Handle_InvalidRequests_NeverThrow()
    {
        string[] bodies =
        [
            "{}",
            """{"NetworkID":null,"EndpointID":"x","Interface":null}""",
            """{"PoolID":"/","Address":"x"}""",
            """{"PoolID":"a/b"}""",
        ];
        string[] methods =
        [
            "NetworkDriver.CreateNetwork",
            "NetworkDriver.DeleteNetwork",
            "NetworkDriver.CreateEndpoint",
            "NetworkDriver.DeleteEndpoint",
            "NetworkDriver.Join",
            "IpamDriver.RequestPool",
            "IpamDriver.RequestAddress",
            "IpamDriver.ReleaseAddress",
        ];
        Assert.All(methods, method => Assert.All(bodies, body => Assert.NotNull(Handle(method, body))));
        Assert.Empty(_state.Endpoints);
    }

    private static string Ids() => $$"""{"NetworkID":"{{EngineNetwork}}","EndpointID":"{{Endpoint}}"}""";

    private static string Write(PluginResponse response) => JsonSerializer.Serialize(response, PluginJson.Default.PluginResponse);

    private static NetworkTask TaskWith(string id, string service, string address) =>
        new()
        {
            Id = id,
            ServiceId = service,
            Networks =
            {
                new NetworkAddresses { NetworkId = "net1", Addresses = { address } },
            },
        };

    private void CreateNetwork() =>
        Assert.Equal(
            "{}",
            Respond(
                "NetworkDriver.CreateNetwork",
                $$"""
                {"NetworkID":"{{EngineNetwork}}","Options":{{Options}},"IPv6Data":null,
                 "IPv4Data":[{"AddressSpace":"LocalDefault","Gateway":"10.0.1.1/24","Pool":"10.0.1.0/24"}]}
                """
            )
        );

    private string CreateEndpoint(string mac = "", string task = "task1", string ipv6 = "") =>
        Respond(
            "NetworkDriver.CreateEndpoint",
            $$$"""
            {"NetworkID":"{{{EngineNetwork}}}","EndpointID":"{{{Endpoint}}}",
             "Interface":{"Address":"10.0.1.5/24","AddressIPv6":"{{{ipv6}}}","MacAddress":"{{{mac}}}"},
             "Options":{"swarm.ext.v1.task.id":"{{{task}}}",
               "com.docker.network.endpoint.exposedports":[{"Proto":6,"Port":80}],"com.docker.network.portmap":[]}}
            """
        );

    private DriverStep? Join() =>
        Handle(
            "NetworkDriver.Join",
            $$$"""
            {"NetworkID":"{{{EngineNetwork}}}","EndpointID":"{{{Endpoint}}}","SandboxKey":"/var/run/docker/netns/0a1b2c3d4e5f",
             "Options":{"com.docker.network.endpoint.exposedports":[],"com.docker.network.portmap":[]}}
            """
        );

    private DriverStep? HandleAddress(string address, string type = "") =>
        Handle(
            "IpamDriver.RequestAddress",
            $$$"""{"PoolID":"net1/10.0.1.0/24","Address":"{{{address}}}","Options":{"RequestAddressType":"{{{type}}}"}}"""
        );

    private string RequestAddress(string address, string type = "") =>
        Write(Assert.IsType<DriverStep.Respond>(HandleAddress(address, type)).Response);

    private string Respond(string method, string body) => Write(Assert.IsType<DriverStep.Respond>(Handle(method, body)).Response);

    private DriverStep? Handle(string method, string body) =>
        _driver.Handle(method, JsonSerializer.Deserialize(body, PluginJson.Default.PluginRequest)!, _tasks);
}
