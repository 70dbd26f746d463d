// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Services;
using Swarm.EngineApi.Services.Specs;
using Swarm.EngineApi.Tasks;
using Swarm.EngineApi.Tests.Support;

namespace Swarm.EngineApi.Tests.Services;

/// <summary>Compares services and tasks with recorded Docker Engine responses.</summary>
public sealed class RecordedServiceTests
{
    [Theory]
    [InlineData("all-options", "response")]
    [InlineData("all-options", "defaults")]
    [InlineData("few-options", "response")]
    [InlineData("few-options", "defaults")]
    [InlineData("minimal", "response")]
    [InlineData("job", "response")]
    [InlineData("job", "defaults")]
    [InlineData("global-job", "response")]
    [InlineData("stack", "response")]
    [InlineData("stack-global", "response")]
    [InlineData("cluster-volume", "defaults")]
    [InlineData("dnsrr", "response")]
    [InlineData("pinned-image", "response")]
    public void Service_RecordedRequest_HasTheRecordedResponse(string name, string kind)
    {
        byte[] response = Recorded.Read($"{name}.{kind}");
        DockerService recorded = EngineJson.Read<DockerService>(response);

        DockerService service = ServiceMapping.ToDocker(Store(ReadRequest(name, recorded), recorded), insertDefaults: kind == "defaults");
        service.ServiceStatus = recorded.ServiceStatus;

        Assert.Equal(Recorded.Indent(response), Recorded.Indent(EngineJson.Write(service).Span));
    }

    [Theory]
    [InlineData("all-options")]
    [InlineData("few-options")]
    [InlineData("minimal")]
    [InlineData("job")]
    [InlineData("global-job")]
    [InlineData("stack")]
    [InlineData("stack-global")]
    [InlineData("dnsrr")]
    [InlineData("pinned-image")]
    public void Spec_RecordedResponseSentBack_IsEqual(string name)
    {
        DockerService recorded = EngineJson.Read<DockerService>(Recorded.Read($"{name}.response"));

        Assert.Equal(ReadRequest(name, recorded), ServiceSpecMapping.ToSpec(recorded.Spec, ApiVersions.Newest));
    }

    [Fact]
    public void Task_StoredTask_HasTheRecordedResponse()
    {
        byte[] response = Recorded.Read("task.response");
        ClusterTask task = ClusterTask.Parser.ParseJson(Encoding.UTF8.GetString(Recorded.Read("task.stored")));
        task.Spec = ReadRequest("all-options", EngineJson.Read<DockerService>(Recorded.Read("all-options.response"))).Task;

        Assert.Equal(Recorded.Indent(response), Recorded.Indent(EngineJson.Write(TaskMapping.ToDocker(task)).Span));
    }

    // Normally the service route resolves the network IDs.
    private static ServiceSpec ReadRequest(string name, DockerService recorded)
    {
        DockerServiceSpec request = EngineJson.Read<DockerServiceSpec>(Recorded.Read($"{name}.request"));
        foreach (
            (DockerNetworkAttachmentConfig sent, DockerNetworkAttachmentConfig stored) in (request.TaskTemplate.Networks ?? []).Zip(
                recorded.Spec.TaskTemplate.Networks ?? []
            )
        )
        {
            sent.Target = stored.Target;
        }

        return ServiceSpecMapping.ToSpec(request, ApiVersions.Newest);
    }

    // The cluster assigns these values, so the test uses the recorded ones.
    private static Service Store(ServiceSpec spec, DockerService recorded) =>
        new()
        {
            Id = recorded.Id,
            Meta = new Meta
            {
                Version = new() { Index = recorded.Version.Index },
                CreatedAt = ReadTime(recorded.CreatedAt),
                UpdatedAt = ReadTime(recorded.UpdatedAt),
            },
            Spec = spec,
            Endpoint =
                recorded.Endpoint.Spec.Mode.Length == 0
                    ? null
                    : new Endpoint
                    {
                        Spec = EndpointMapping.ToStored(recorded.Endpoint.Spec),
                        Ports = { EndpointMapping.ToStored(new DockerEndpointSpec { Ports = recorded.Endpoint.Ports })!.Ports },
                        VirtualIps =
                        {
                            (recorded.Endpoint.VirtualIps ?? []).Select(static v => new Endpoint.Types.VirtualIP
                            {
                                NetworkId = v.NetworkId,
                                Addr = v.Addr,
                            }),
                        },
                    },
            JobStatus = recorded.JobStatus is not { } job
                ? null
                : new JobStatus
                {
                    JobIteration = new() { Index = job.JobIteration.Index },
                    LastExecution = ReadTime(job.LastExecution),
                },
        };

    private static Timestamp ReadTime(string text) => Timestamp.Parser.ParseJson($"\"{text}\"");
}
