// SPDX-License-Identifier: Apache-2.0
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Pipelines;
using Aspire.Hosting.Publishing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Swarm.Aspire.Composing;
using Swarm.Aspire.Deploying;

namespace Swarm.Aspire;

/// <summary>
/// A cluster as the target of a deployment. <see cref="SwarmEnvironmentExtensions.AddSwarmEnvironment"/> creates it.
/// </summary>
public sealed class SwarmEnvironmentResource : Resource, IComputeEnvironmentResource
{
    internal SwarmEnvironmentResource(string name, SwarmEnvironmentOptions options)
        : base(name)
    {
        Options = options;
        Annotations.Add(new PipelineStepAnnotation(_ => CreateSteps()));
        Annotations.Add(new PipelineConfigurationAnnotation(ConnectSteps));
    }

    /// <summary>Gets the options of the deployment.</summary>
    internal SwarmEnvironmentOptions Options { get; }

    /// <summary>Gets the name of the stack.</summary>
    internal string StackName => Options.StackName ?? Name.ToLowerInvariant();

    // Services in the same network find each other by name.
    ReferenceExpression IComputeEnvironmentResource.GetHostAddressExpression(EndpointReference endpointReference) =>
        ReferenceExpression.Create($"{ApplicationServices.GetName(endpointReference.Resource)}");

    /// <summary>Gets whether a resource belongs to this environment.</summary>
    /// <returns>False if the application selected another environment for it.</returns>
    internal bool IsTargetOf(IResource resource) => resource.GetComputeEnvironment() is not { } selected || selected == this;

    /// <summary>Finds the registry for the images of a resource.</summary>
    /// <returns>The registry. Null if the images go directly to the nodes.</returns>
    internal IContainerRegistry? FindRegistry(IResource resource, DistributedApplicationModel model)
    {
        ContainerRegistryReferenceAnnotation? selected = resource
            .Annotations.Concat(Annotations)
            .OfType<ContainerRegistryReferenceAnnotation>()
            .FirstOrDefault();
        IContainerRegistry[] registries = [.. model.Resources.OfType<IContainerRegistry>()];
        IContainerRegistry? onlyRegistry = registries.Length == 1 ? registries[0] : null;
        return selected?.Registry ?? onlyRegistry;
    }

    // A build server can build images without access to the cluster, with "aspire do build".
    private Task CheckAsync(PipelineStepContext context) =>
        context.Services.GetRequiredService<IOptions<PipelineOptions>>().Value.Step is null or "" or WellKnownPipelineSteps.Deploy
            ? Options.CheckAsync(context.CancellationToken)
            : Task.CompletedTask;

    private IEnumerable<PipelineStep> CreateSteps() =>
        [
            new PipelineStep
            {
                Name = $"prepare-deployment-targets-{Name}",
                Description = $"Selects the resources that {Name} runs.",
                Action = SelectTargetsAsync,
                DependsOnSteps = [WellKnownPipelineSteps.ValidateComputeEnvironments],
                RequiredBySteps = [WellKnownPipelineSteps.BeforeStart],
            },
            new PipelineStep
            {
                Name = $"connect-{Name}",
                Description = $"Checks the connection to {Name} before the images are built.",
                Action = CheckAsync,
                RequiredBySteps = [WellKnownPipelineSteps.DeployPrereq],
            },
            new PipelineStep
            {
                Name = $"publish-{Name}",
                Description = $"Writes the Compose file for {Name}.",
                Action = context => new ComposePublisher(this, context).PublishAsync(),
                DependsOnSteps = [WellKnownPipelineSteps.PublishPrereq],
                RequiredBySteps = [WellKnownPipelineSteps.Publish],
            },
            new PipelineStep
            {
                Name = $"swarm-deploy-{Name}",
                Description = $"Deploys the services to {Name}, and waits until they run.",
                Action = context => new SwarmDeployment(this, context).DeployAsync(),
                Tags = [WellKnownPipelineTags.DeployCompute],
                DependsOnSteps = [WellKnownPipelineSteps.DeployPrereq],
                RequiredBySteps = [WellKnownPipelineSteps.Deploy],
            },
            new PipelineStep
            {
                Name = $"destroy-{Name}",
                Description = $"Removes the services from {Name}.",
                Action = context => new SwarmRemoval(this, context).RemoveAsync(),
                DependsOnSteps = [WellKnownPipelineSteps.DestroyPrereq],
                RequiredBySteps = [WellKnownPipelineSteps.Destroy],
            },
        ];

    // Images must be ready before the services need them.
    private void ConnectSteps(PipelineConfigurationContext context)
    {
        PipelineStep[] deployment = [.. context.GetSteps(this, WellKnownPipelineTags.DeployCompute)];
        foreach (IResource resource in context.Model.GetBuildResources().Where(IsTargetOf))
        {
            PipelineStep[] build = [.. context.GetSteps(resource, WellKnownPipelineTags.BuildCompute)];
            build.DependsOn(WellKnownPipelineSteps.DeployPrereq);
            deployment.DependsOn(build);
            deployment.DependsOn(context.GetSteps(resource, WellKnownPipelineTags.PushContainerImage));

            // .NET writes archives itself. Only files from other images need a container runtime on this machine.
            if (
                resource is ProjectResource
                && FindRegistry(resource, context.Model) is null
                && !resource.Annotations.OfType<ContainerFilesDestinationAnnotation>().Any()
            )
            {
                Array.ForEach(build, static step => step.DependsOnSteps.Remove(WellKnownPipelineSteps.CheckContainerRuntime));
            }
        }
    }

    // Aspire runs this step twice.
    private Task SelectTargetsAsync(PipelineStepContext context)
    {
        if (context.ExecutionContext.IsRunMode)
        {
            return Task.CompletedTask;
        }

        foreach (IResource resource in context.Model.GetComputeResources().Where(IsTargetOf))
        {
            if (resource.Annotations.OfType<DeploymentTargetAnnotation>().Any(a => a.ComputeEnvironment == this))
            {
                continue;
            }

            IContainerRegistry? registry = FindRegistry(resource, context.Model);
            resource.Annotations.Add(new DeploymentTargetAnnotation(this) { ComputeEnvironment = this, ContainerRegistry = registry });
            if (registry is null && resource.RequiresImageBuild())
            {
                resource.Annotations.Add(new ContainerBuildOptionsCallbackAnnotation(WriteArchive));
            }
        }

        return Task.CompletedTask;
    }

    private static void WriteArchive(ContainerBuildOptionsCallbackContext context)
    {
        context.Destination = ContainerImageDestination.Archive;
        context.ImageFormat = ContainerImageFormat.Docker;

        // Without the last character, the .NET SDK would write a file with the name of the directory.
        context.OutputPath = ImageDelivery.GetDirectory(context.Services, context.Resource) + "/";
    }
}
