// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Compose;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Services.Specs;
using Swarm.EngineApi.Tests.Support;

namespace Swarm.EngineApi.Tests.Services;

/// <summary>
/// Compares the services that <c>docker stack deploy</c> and <c>swarmctl stack deploy</c> create from the same Compose file.
/// </summary>
public sealed class SharedStackTests
{
    [Fact]
    public void Stack_OfTheDockerCommand_DoesNotChangeWithTheSameFile()
    {
        var options = new ComposeOptions
        {
            VariableFiles = [],

            // The contents of the secret and the config don't matter.
            ReadFile = static path => path.EndsWith(".yml", StringComparison.Ordinal) ? File.ReadAllBytes(path) : [1],
        };
        Stack stack = ComposeFile.Load("st", [Path.Combine(AppContext.BaseDirectory, "Recorded", "stack.yml")], options);
        Network[] networks = [.. stack.Networks.Select(static n => new Network { Id = n.Annotations.Name + "-id", Spec = n })];
        Service[] services = [CreateService("stack"), CreateService("stack-global")];
        ContainerSpec web = services[0].Spec.Task.Container;
        var secret = new Secret { Id = web.Secrets[0].SecretId, Spec = stack.Secrets[0] };
        var config = new Config { Id = web.Configs[0].ConfigId, Spec = stack.Configs[0] };

        IReadOnlyList<StackChange> changes = StackPlan.Create(stack, new DeployedStack("st", services, networks, [secret], [config]));

        Assert.Equal(
            ["The service st_web has not changed", "The service st_agent has not changed"],
            changes.Where(static c => c.Kind == ObjectKind.Service).Select(static c => c.ToString())
        );
    }

    // Normally the service route resolves the network IDs.
    private static Service CreateService(string name)
    {
        DockerServiceSpec request = EngineJson.Read<DockerServiceSpec>(Recorded.Read(name + ".request"));
        request.TaskTemplate.Networks!.ForEach(static n => n.Target += "-id");
        return new Service { Id = name, Spec = ServiceSpecMapping.ToSpec(request, ApiVersions.Newest) };
    }
}
