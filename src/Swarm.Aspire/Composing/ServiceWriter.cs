// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Aspire.Composing;

/// <summary>Converts a resource to a Compose service. Not thread-safe.</summary>
/// <param name="execution">The execution context passed to resource callbacks.</param>
/// <param name="services">The services being deployed.</param>
/// <param name="variables">Collects the file's variables.</param>
/// <param name="values">Writes environment variables and arguments.</param>
/// <param name="storage">Writes mounts.</param>
internal sealed class ServiceWriter(
    DistributedApplicationExecutionContext execution,
    ApplicationServices services,
    ComposeVariables variables,
    ValueWriter values,
    StorageWriter storage
)
{
    // Gives clients and nodes time to notice that a task is stopping, so that requests do not fail during an update.
    private static readonly TimeSpan _stopDelay = TimeSpan.FromSeconds(2);

    /// <summary>Generates a resource's service definition.</summary>
    /// <exception cref="SwarmException">A value refers to a resource that is not deployed.</exception>
    public async Task<JsonObject> WriteAsync(IResource resource, CancellationToken cancellationToken)
    {
        var service = new JsonObject { ["image"] = WriteImage(resource) };
        if (resource is ContainerResource container && container.Entrypoint is not null)
        {
            service["entrypoint"] = new JsonArray(ValueWriter.Escape(container.Entrypoint));
        }

        await WriteArgumentsAsync(resource, service, cancellationToken);
        await WriteEnvironmentAsync(resource, service, cancellationToken);
        WritePorts(resource, service);
        WriteDependencies(resource, service);
        if (HealthCheckWriter.Write(resource, services) is { } check)
        {
            service["healthcheck"] = check;
        }

        bool isExclusive = storage.Write(resource, service);
        service["deploy"] = WriteDeployment(resource, isExclusive);
        foreach (SwarmServiceAnnotation change in resource.Annotations.OfType<SwarmServiceAnnotation>())
        {
            change.Configure(service);
        }

        return service;
    }

    private string WriteImage(IResource resource)
    {
        if (resource.RequiresImageBuild())
        {
            return variables.AddImage(resource);
        }

        if (resource.TryGetContainerImageName(out string? image))
        {
            return ValueWriter.Escape(image!);
        }

        throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"{resource.Name} has no container image");
    }

    private async Task WriteArgumentsAsync(IResource resource, JsonObject service, CancellationToken cancellationToken)
    {
        var arguments = new List<object>();
        var context = new CommandLineArgsCallbackContext(arguments, resource, cancellationToken) { ExecutionContext = execution };
        foreach (CommandLineArgsCallbackAnnotation annotation in resource.Annotations.OfType<CommandLineArgsCallbackAnnotation>().ToArray())
        {
            await annotation.Callback(context);
        }

        var written = new JsonArray();
        foreach (object argument in arguments)
        {
            written.Add(JsonValue.Create(await values.WriteArgumentAsync(argument)));
        }

        if (written.Count > 0)
        {
            service["command"] = written;
        }
    }

    private async Task WriteEnvironmentAsync(IResource resource, JsonObject service, CancellationToken cancellationToken)
    {
        var environment = new Dictionary<string, object>();
        var context = new EnvironmentCallbackContext(execution, resource, environment, cancellationToken);
        foreach (EnvironmentCallbackAnnotation annotation in resource.Annotations.OfType<EnvironmentCallbackAnnotation>().ToArray())
        {
            await annotation.Callback(context);
        }

        var written = new JsonObject();
        var secrets = new SortedSet<string>(StringComparer.Ordinal);
        foreach ((string name, object value) in environment.OrderBy(static e => e.Key, StringComparer.Ordinal))
        {
            if (!IsForMissingHttps(resource, name, value))
            {
                written[name] = await values.WriteVariableAsync(value, secrets);
            }
        }

        if (written.Count > 0)
        {
            service["environment"] = written;
        }

        if (secrets.Count > 0)
        {
            service["secrets"] = ToArray(secrets);
        }
    }

    // Projects have no certificate in the cluster, so they cannot listen on HTTPS and clients must not prefer it.
    private bool IsForMissingHttps(IResource resource, string name, object value) =>
        name == "HTTPS_PORTS"
            ? !services.GetEndpoints(resource).Any(static e => e.Scheme == "https")
            : name.StartsWith("services__", StringComparison.Ordinal)
                && value is EndpointReference reference
                && services.FindEndpoint(reference) is { IsHttpsByDefault: true };

    // Only external endpoints are published. Services reach each other directly.
    private void WritePorts(IResource resource, JsonObject service)
    {
        ServiceEndpoint[] external = [.. services.GetEndpoints(resource).Where(static e => e.IsExternal)];

        // A project's HTTP and HTTPS endpoints map to the same port, so publish it only once.
        ServiceEndpoint[] published =
        [
            .. external
                .Where(e => !e.IsHttpsByDefault || !external.Any(o => !o.IsHttpsByDefault && o.Port == e.Port))
                .DistinctBy(static e => (e.Port, e.PublishedPort, e.IsUdp)),
        ];
        if (published.Length > 0)
        {
            service["ports"] = new JsonArray([.. published.Select(WritePort)]);
        }
    }

    private static JsonObject WritePort(ServiceEndpoint endpoint)
    {
        var port = new JsonObject { ["target"] = endpoint.Port, ["protocol"] = endpoint.IsUdp ? "udp" : "tcp" };
        if (endpoint.PublishedPort is { } published)
        {
            port["published"] = published;
        }

        return port;
    }

    private void WriteDependencies(IResource resource, JsonObject service)
    {
        var dependencies = new JsonObject();
        foreach (WaitAnnotation wait in resource.Annotations.OfType<WaitAnnotation>().Where(w => services.Contains(w.Resource)))
        {
            dependencies[ApplicationServices.GetName(wait.Resource)] = new JsonObject
            {
                ["condition"] = wait.WaitType switch
                {
                    WaitType.WaitForCompletion => "service_completed_successfully",
                    WaitType.WaitUntilStarted => "service_started",
                    _ => "service_healthy",
                },
            };
        }

        if (dependencies.Count > 0)
        {
            service["depends_on"] = dependencies;
        }
    }

    private JsonObject WriteDeployment(IResource resource, bool isExclusive)
    {
        // A resource is a batch job if another resource waits for it to complete.
        bool isBatchJob = services
            .Resources.SelectMany(static r => r.Annotations.OfType<WaitAnnotation>())
            .Any(w => w.WaitType == WaitType.WaitForCompletion && w.Resource.Name == resource.Name);
        var deployment = new JsonObject { ["replicas"] = resource.GetReplicaCount() };
        if (isBatchJob)
        {
            deployment["mode"] = "replicated-job";
            return deployment;
        }

        deployment["update_config"] = new JsonObject
        {
            ["order"] = isExclusive ? "stop-first" : "start-first",
            ["failure_action"] = "rollback",
        };
        if (services.GetEndpoints(resource).Count > 0 && !isExclusive)
        {
            deployment["labels"] = new JsonObject { [TaskSettings.StopDelayLabel.Name] = TaskSettings.StopDelayLabel.Format(_stopDelay) };
        }

        return deployment;
    }

    private static JsonArray ToArray(IEnumerable<string> texts) => new([.. texts.Select(static t => JsonValue.Create(t))]);
}
