// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Networks;
using Swarm.EngineApi.Nodes;
using Swarm.EngineApi.Volumes;

namespace Swarm.EngineApi.Tests.Objects;

/// <summary>Compares the exact output with recorded Docker responses.</summary>
public sealed class ObjectMappingTests
{
    private static readonly Meta Meta = new()
    {
        Version = new ObjectVersion { Index = 495 },
        CreatedAt = new Timestamp { Seconds = 1795448180, Nanos = 423482813 },
        UpdatedAt = new Timestamp { Seconds = 1795448181, Nanos = 500000000 },
    };

    [Fact]
    public void Node_Worker_HasDockersText()
    {
        var node = new Node
        {
            Id = "rdg1qsufhjxicuxf4ykbitwm4",
            Meta = Meta,
            Spec = new NodeSpec { Membership = NodeSpec.Types.Membership.Accepted },
            Description = new NodeDescription
            {
                Hostname = "node2",
                Platform = new Platform { Architecture = "x86_64", Os = "linux" },
                Resources = new Resources
                {
                    NanoCpus = 2000000000,
                    MemoryBytes = 25276510208,
                    Generic =
                    {
                        new GenericResource
                        {
                            NamedResourceSpec = new NamedGenericResource { Kind = "gpu", Value = "gpu-0" },
                        },
                        new GenericResource
                        {
                            DiscreteResourceSpec = new DiscreteGenericResource { Kind = "ssd", Value = 5 },
                        },
                    },
                },
                Engine = new EngineDescription
                {
                    EngineVersion = "28.5.2",
                    Labels = { ["engine.zone"] = "b", [ReportedAddress.DataPathLabel] = "10.99.0.2" },
                    Plugins =
                    {
                        new PluginDescription { Type = "Log", Name = "awslogs" },
                        new PluginDescription { Type = RuntimeNames.PluginType, Name = RuntimeNames.Docker },
                    },
                },
                TlsInfo = new NodeTLSInfo
                {
                    TrustRoot = ByteString.CopyFromUtf8("PEM\n"),
                    CertIssuerSubject = ByteString.CopyFromUtf8("a"),
                    CertIssuerPublicKey = ByteString.CopyFromUtf8("b"),
                },
            },
            Status = new NodeStatus { State = NodeStatus.Types.State.Ready, Addr = "10.99.0.2" },
        };

        AssertText(
            """
            {"ID":"rdg1qsufhjxicuxf4ykbitwm4","Version":{"Index":495},"CreatedAt":"2026-11-23T15:36:20.423482813Z",
            "UpdatedAt":"2026-11-23T15:36:21.5Z","Spec":{"Labels":{},"Role":"worker","Availability":"active"},
            "Description":{"Hostname":"node2","Platform":{"Architecture":"x86_64","OS":"linux"},
            "Resources":{"NanoCPUs":2000000000,"MemoryBytes":25276510208,"GenericResources":[
            {"NamedResourceSpec":{"Kind":"gpu","Value":"gpu-0"}},{"DiscreteResourceSpec":{"Kind":"ssd","Value":5}}]},
            "Engine":{"EngineVersion":"28.5.2","Labels":{"engine.zone":"b"},"Plugins":[{"Type":"Log","Name":"awslogs"}]},
            "TLSInfo":{"TrustRoot":"PEM\n","CertIssuerSubject":"YQ==","CertIssuerPublicKey":"Yg=="}},
            "Status":{"State":"ready","Addr":"10.99.0.2"}}
            """,
            NodeMapping.ToDocker(node)
        );
    }

    [Fact]
    public void Network_Overlay_HasDockersText()
    {
        var network = new Network
        {
            Id = "dcgjbh261ra0jd5x7d3369081",
            Meta = Meta,
            Spec = new NetworkSpec
            {
                Annotations = new Annotations { Name = "net1", Labels = { ["a"] = "b" } },
                Attachable = true,
            },
            DriverState = new Driver
            {
                Name = "overlay",
                Options = { ["com.docker.network.driver.overlay.vxlanid_list"] = "4097", ["com.docker.network.driver.mtu"] = "1400" },
            },
            Ipam = new IPAMOptions
            {
                Driver = new Driver { Name = "default" },
                Configs =
                {
                    new IPAMConfig { Subnet = "10.90.0.0/24", Gateway = "10.90.0.1" },
                },
            },
        };

        AssertText(
            """
            {"Name":"net1","Id":"dcgjbh261ra0jd5x7d3369081","Created":"2026-11-23T15:36:20.423482813Z","Scope":"swarm","Driver":"overlay",
            "EnableIPv4":true,"EnableIPv6":false,"IPAM":{"Driver":"default","Options":null,
            "Config":[{"Subnet":"10.90.0.0/24","Gateway":"10.90.0.1"}]},"Internal":false,"Attachable":true,"Ingress":false,
            "ConfigFrom":{"Network":""},"ConfigOnly":false,"Containers":null,
            "Options":{"com.docker.network.driver.mtu":"1400","com.docker.network.driver.overlay.vxlanid_list":"4097"},"Labels":{"a":"b"}}
            """,
            NetworkResourceMapping.ToDocker(network)
        );
    }

    [Fact]
    public void Volume_Block_HasDockersText_AndKeepsItsSpec()
    {
        const string Spec = """
            {"AccessMode":{"Scope":"multi","Sharing":"all","BlockVolume":{}},"AccessibilityRequirements":{},
            "CapacityRange":{"RequiredBytes":0,"LimitBytes":0},"Availability":"active"}
            """;
        var request = EngineJson.Read<DockerVolumeRequest>(
            Encoding.UTF8.GetBytes($$"""{"ClusterVolumeSpec":{{Spec}},"Driver":"csi-nosuch","Name":"cv"}""")
        );

        AssertText(
            $$"""
            {"ClusterVolume":{"ID":"tfgq0vsga8g3ntd429zd6nzbf","Version":{"Index":495},"CreatedAt":"2026-11-23T15:36:20.423482813Z",
            "UpdatedAt":"2026-11-23T15:36:21.5Z","Spec":{{Spec}}},"CreatedAt":"2026-11-23 15:36:20.423482813 +0000 UTC",
            "Driver":"csi-nosuch","Labels":null,"Mountpoint":"","Name":"cv","Options":null,"Scope":"global"}
            """,
            VolumeMapping.ToDocker(
                new Volume
                {
                    Id = "tfgq0vsga8g3ntd429zd6nzbf",
                    Meta = Meta,
                    Spec = VolumeMapping.ToSpec(request),
                }
            )
        );
    }

    [Fact]
    public void Volume_AllSettings_AreKept()
    {
        const string Spec = """
            {"Group":"g1","AccessMode":{"Scope":"single","Sharing":"onewriter","MountVolume":{"FsType":"ext4","MountFlags":["ro"]}},
            "AccessibilityRequirements":{"Requisite":[{"Segments":{"r":"1"}}],"Preferred":[{"Segments":{"r":"2"}}]},
            "CapacityRange":{"RequiredBytes":1048576,"LimitBytes":2097152},"Secrets":[{"Key":"a","Secret":"s"}],"Availability":"pause"}
            """;
        var request = EngineJson.Read<DockerVolumeRequest>(Encoding.UTF8.GetBytes($$"""{"ClusterVolumeSpec":{{Spec}}}"""));

        AssertText(Spec, VolumeMapping.ToDocker(new Volume { Spec = VolumeMapping.ToSpec(request) }).ClusterVolume.Spec);
    }

    [Fact]
    public void Network_AllSettings_AreKept()
    {
        var request = EngineJson.Read<DockerNetworkRequest>(
            """
            {"Name":"n","Driver":"overlay","EnableIPv6":true,"Internal":true,"Attachable":true,"Ingress":false,"ConfigFrom":{"Network":"c"},
            "IPAM":{"Options":{"x":"y"},"Config":[{"Subnet":"10.1.0.0/24","IPRange":"10.1.0.0/25","Gateway":"10.1.0.1",
            "AuxiliaryAddresses":{"r":"10.1.0.9"}}]},"Options":{"encrypted":""},"Labels":{"a":"b"}}
            """u8
        );

        Assert.Equal(
            new NetworkSpec
            {
                Annotations = new Annotations { Name = "n", Labels = { ["a"] = "b" } },
                DriverConfig = new Driver { Name = "overlay", Options = { ["encrypted"] = "" } },
                Ipv6Enabled = true,
                Internal = true,
                Attachable = true,
                Network = "c",
                Ipam = new IPAMOptions
                {
                    Driver = new Driver { Name = "default", Options = { ["x"] = "y" } },
                    Configs =
                    {
                        new IPAMConfig
                        {
                            Subnet = "10.1.0.0/24",
                            Range = "10.1.0.0/25",
                            Gateway = "10.1.0.1",
                            Reserved = { ["r"] = "10.1.0.9" },
                        },
                    },
                },
            },
            NetworkResourceMapping.ToSpec(request)
        );
    }

    // The line breaks in the expected strings are only for readability.
    private static void AssertText<T>(string expected, T message) =>
        Assert.Equal(expected.ReplaceLineEndings("") + "\n", Encoding.UTF8.GetString(EngineJson.Write(message).Span));
}
