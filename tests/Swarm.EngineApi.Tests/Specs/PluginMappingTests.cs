// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Services.Specs;

namespace Swarm.EngineApi.Tests.Services;

public sealed class PluginMappingTests
{
    // Fields 1 (name), 2 (remote) and 5 (env) of Docker's message.
    private static readonly byte[] Payload = [0x0a, 1, (byte)'p', 0x12, 1, (byte)'r', 0x2a, 3, (byte)'A', (byte)'=', (byte)'1'];

    [Fact]
    public void ToDocker_PluginOfADockerManager_IsReadAndSentBack()
    {
        ServiceSpec stored = CreateService(Payload);

        DockerServiceSpec spec = ServiceSpecMapping.ToDocker(stored);

        Assert.Equal("plugin", spec.TaskTemplate.Runtime);
        Assert.Equal(
            """{"name":"p","remote":"r","env":["A=1"]}""" + "\n",
            Encoding.UTF8.GetString(EngineJson.Write(spec.TaskTemplate.PluginSpec).Span)
        );
        Assert.Equal(stored, ServiceSpecMapping.ToSpec(spec, ApiVersions.Newest, stored));
        spec.TaskTemplate.PluginSpec!.Env = null;
        Assert.Equal(Payload[..6], ServiceSpecMapping.ToSpec(spec, ApiVersions.Newest, stored).Task.Generic.Payload.Value.ToByteArray());
    }

    [Fact]
    public void ToDocker_CorruptPayload_IsAnEmptyPlugin() =>
        Assert.Equal(new DockerPluginSpec(), ServiceSpecMapping.ToDocker(CreateService([0x0a, 9])).TaskTemplate.PluginSpec);

    [Fact]
    public void ToSpec_NewPlugin_IsRejectedAsInDocker()
    {
        var spec = new DockerServiceSpec
        {
            TaskTemplate = new()
            {
                Runtime = "plugin",
                PluginSpec = new() { Name = "p" },
            },
        };
        EngineApiException error = Assert.Throws<EngineApiException>(() => ServiceSpecMapping.ToSpec(spec, ApiVersions.Newest));
        Assert.Equal((500, "runtime type \"plugin\" only supported in experimental"), (error.Status, error.Message));

        spec.Mode.Replicated = new DockerReplicatedService();
        error = Assert.Throws<EngineApiException>(() => ServiceSpecMapping.ToSpec(spec, ApiVersions.Newest));
        Assert.Equal((400, "plugins must not use replicated mode"), (error.Status, error.Message));
    }

    private static ServiceSpec CreateService(byte[] payload) =>
        new()
        {
            Annotations = new Annotations { Name = "plugin" },
            Task = new TaskSpec
            {
                Generic = new GenericRuntimeSpec
                {
                    Kind = "plugin",
                    Payload = new Any { TypeUrl = "types.docker.com/RuntimePlugin", Value = ByteString.CopyFrom(payload) },
                },
            },
            Global = new GlobalService(),
        };
}
