// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Rows;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Dashboard.Actions;

/// <summary>Previews and executes dashboard actions. Thread-safe.</summary>
/// <param name="client">The cluster client.</param>
/// <param name="images">Resolves image digests.</param>
internal sealed class ActionRunner(SwarmClient client, ImageResolver images, TimeProvider time)
{
    private const string ChangedSincePreviewMessage = "the object has changed since the preview. Review the new preview and confirm again";

    private readonly WorkActions _work = new(client);
    private readonly SandboxActions _sandboxes = new(client);

    /// <summary>Describes an action's effects without applying it.</summary>
    /// <exception cref="SwarmException">The action cannot be performed, or a manager call failed.</exception>
    public async Task<ActionPreview> PreviewAsync(ActionRequest request, JobPrivacy privacy, CancellationToken cancellationToken)
    {
        ActionPreview preview = (await _work.PlanAsync(request, privacy, cancellationToken))?.Preview
            ?? (await PlanAsync(request, cancellationToken)).Preview;
        return preview with { Warnings = [.. preview.Warnings.Select(ApiHints.Remove)] };
    }

    /// <summary>Executes an action. For services and nodes, the managers record its origin.</summary>
    /// <exception cref="SwarmException">
    /// The object has changed since the preview (OutOfSequence), the action cannot be performed, or a manager call failed.
    /// </exception>
    public async Task<ActionResult> RunAsync(
        ActionRequest request,
        CallOrigin origin,
        JobPrivacy privacy,
        CancellationToken cancellationToken
    )
    {
        if (await _work.PlanAsync(request, privacy, cancellationToken) is { } work)
        {
            RequireVersion(request, work.Preview);
            return new ActionResult(await work.ExecuteAsync(cancellationToken));
        }

        PlannedAction plan = await PlanAsync(request, cancellationToken);
        RequireVersion(request, plan.Preview);
        try
        {
            await SendAsync(origin.AddTo(client.Invoker), plan.Request, cancellationToken);
        }
        catch (RpcException e)
        {
            SwarmException error = RpcErrors.ToSwarmException(e);
            throw error.Code == SwarmErrorCode.OutOfSequence ? new SwarmException(error.Code, ChangedSincePreviewMessage, error) : error;
        }

        return new ActionResult(plan.Result);
    }

    private static void RequireVersion(ActionRequest request, ActionPreview preview)
    {
        if (request.Version is null)
        {
            throw new SwarmException(
                SwarmErrorCode.OutOfSequence,
                "the request has no version. Request a preview first and send its version"
            );
        }

        if (request.Version != preview.Version)
        {
            throw new SwarmException(SwarmErrorCode.OutOfSequence, ChangedSincePreviewMessage);
        }
    }

    private static async Task SendAsync(CallInvoker invoker, IMessage request, CancellationToken cancellationToken)
    {
        var control = new Control.ControlClient(invoker);
        switch (request)
        {
            case UpdateServiceRequest update:
                await control.UpdateServiceAsync(update, cancellationToken: cancellationToken);
                break;
            case UpdateNodeRequest update:
                await control.UpdateNodeAsync(update, cancellationToken: cancellationToken);
                break;
            case RollBackToRevisionRequest rollback:
                await new Revisions.RevisionsClient(invoker).RollBackAsync(rollback, cancellationToken: cancellationToken);
                break;
            case PromoteRequest promotion:
                await new Revisions.RevisionsClient(invoker).PromoteAsync(promotion, cancellationToken: cancellationToken);
                break;
            case SandboxReference sandbox:
                await new Sandboxes.SandboxesClient(invoker).RemoveSandboxAsync(sandbox, cancellationToken: cancellationToken);
                break;
            case RemoveSandboxPoolRequest pool:
                await new Sandboxes.SandboxesClient(invoker).RemovePoolAsync(pool, cancellationToken: cancellationToken);
                break;
            default:
                throw new InvalidOperationException($"no method accepts {request.Descriptor.Name}");
        }
    }

    private async Task<PlannedAction> PlanAsync(ActionRequest request, CancellationToken cancellationToken)
    {
        if (await _sandboxes.PlanAsync(request, cancellationToken) is { } removal)
        {
            return removal;
        }

        ClusterSnapshot state = await ClusterSnapshot.ReadAsync(client, time.GetUtcNow(), cancellationToken);
        PlannedAction plan = request.Kind switch
        {
            "scale" => FindService(state, request).Scale(request.Replicas ?? throw MissingField("replicas")),
            "image" => await PlanImageAsync(FindService(state, request), request.Image?.Trim(), cancellationToken),
            "restart" => FindService(state, request).Restart(),
            "rollBack" => FindService(state, request).RollBack(await FindRevisionAsync(request, cancellationToken)),
            "promoteCanaries" => FindService(state, request).Promote(),
            "drain" => FindNode(state, request).Drain(await ListSandboxesAsync(state, cancellationToken)),
            "pause" => FindNode(state, request).Pause(),
            "activate" => FindNode(state, request).Activate(await client.Volumes.ListLocalAsync(cancellationToken)),
            "promote" => FindNode(state, request).Promote(),
            "demote" => FindNode(state, request).Demote(),
            _ => throw new SwarmException(SwarmErrorCode.InvalidArgument, $"unknown action '{request.Kind}'"),
        };
        if (plan.Request is not UpdateServiceRequest update)
        {
            return plan;
        }

        Service service = state.Services.First(s => s.Id == update.ServiceId);
        ServiceSpec next = update.Rollback == UpdateServiceRequest.Types.Rollback.Previous ? service.PreviousSpec : update.Spec;
        IReadOnlyList<string> risks = await client.Services.FindDataRisksAsync(next, service.Spec, cancellationToken: cancellationToken);
        return plan with { Preview = plan.Preview with { Warnings = [.. plan.Preview.Warnings, .. risks.Select(static r => r + ".")] } };
    }

    // Tolerate registry failures: the nodes may reach a registry that this process can't, or may already have the image.
    private async Task<PlannedAction> PlanImageAsync(ServiceActions service, string? image, CancellationToken cancellationToken)
    {
        if (string.IsNullOrEmpty(image))
        {
            throw MissingField("image");
        }

        ResolvedImage? resolved = null;
        string problem = "";
        try
        {
            resolved = await images.ResolveAsync(image, cancellationToken: cancellationToken);
        }
        catch (SwarmException e) when (e.Code != SwarmErrorCode.InvalidArgument)
        {
            problem = e.Message;
        }

        return service.ChangeImage(image, resolved, problem);
    }

    // SwarmKit managers have no standalone tasks, and don't implement the call.
    private async Task<IReadOnlyList<Sandbox>> ListSandboxesAsync(ClusterSnapshot state, CancellationToken cancellationToken) =>
        state.Tasks.Any(TaskSettings.IsStandalone)
            ? await client.Sandboxes.ListAsync(new() { IncludeRuns = true }, cancellationToken).ToListAsync(cancellationToken)
            : [];

    private async Task<ServiceRevision?> FindRevisionAsync(ActionRequest request, CancellationToken cancellationToken) =>
        request.Revision is { } number ? (await client.Services.GetHistoryAsync(request.Id, cancellationToken)).Get(number) : null;

    private static ServiceActions FindService(ClusterSnapshot state, ActionRequest request) =>
        new(state.Services.FirstOrDefault(s => s.Id == request.Id) ?? throw Gone("service"), state);

    private static NodeActions FindNode(ClusterSnapshot state, ActionRequest request) =>
        new(state.Nodes.FirstOrDefault(n => n.Id == request.Id) ?? throw Gone("node"), state);

    private static SwarmException Gone(string kind) => new(SwarmErrorCode.NotFound, $"this {kind} no longer exists");

    private static SwarmException MissingField(string field) => new(SwarmErrorCode.InvalidArgument, $"'{field}' is required");
}

/// <summary>An action with its preview. Immutable.</summary>
/// <param name="Request">The request to send to the managers, including the object version that was previewed.</param>
/// <param name="Result">The message to show once the request is accepted.</param>
internal sealed record PlannedAction(ActionPreview Preview, IMessage Request, string Result);

/// <summary>An immutable snapshot of cluster state, used to build a preview.</summary>
internal sealed record ClusterSnapshot(
    IReadOnlyList<Node> Nodes,
    IReadOnlyList<Service> Services,
    IReadOnlyList<ClusterTask> Tasks,
    DateTimeOffset Now
)
{
    /// <summary>Fetches the current nodes, services and tasks.</summary>
    /// <param name="client">The cluster client.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <exception cref="Swarm.Core.SwarmException">A manager call failed.</exception>
    public static async Task<ClusterSnapshot> ReadAsync(SwarmClient client, DateTimeOffset now, CancellationToken cancellationToken) =>
        new(
            await client.Nodes.ListAsync(cancellationToken: cancellationToken),
            await client.Services.ListAsync(cancellationToken: cancellationToken),
            await client.Tasks.ListAsync(cancellationToken: cancellationToken),
            now
        );
}
