// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The I/O adapter for <see cref="ClusterVolumesMachine"/>. Creates, attaches, detaches and deletes cluster volumes while this manager is
/// the leader.
/// </summary>
internal sealed partial class VolumeManager : IStartable
{
    private readonly ClusterVolumesMachine _machine = new();
    private readonly LeaderMachineRunner _runner;
    private readonly Func<string, ControllerPlugin?> _findPlugin;
    private readonly TimeSpan _timeout;
    private readonly ILogger _logger;

    /// <summary>Creates the volume manager. Call <see cref="Start"/> to start it.</summary>
    /// <param name="writer">The store writer.</param>
    /// <param name="findPlugin">Finds one of this machine's storage plugins by name.</param>
    /// <param name="timeout">The timeout for each plugin call.</param>
    /// <param name="mailbox">The mailbox that runs the state machine.</param>
    /// <param name="logger">Logs errors.</param>
    public VolumeManager(StoreWriter writer, Func<string, ControllerPlugin?> findPlugin, TimeSpan timeout, Mailbox mailbox, ILogger logger)
    {
        _findPlugin = findPlugin;
        _timeout = timeout;
        _logger = logger;
        _runner = new LeaderMachineRunner(writer, mailbox, _machine, logger, call => mailbox.Observe(RunAsync((VolumeCall)call)));
    }

    /// <summary>Starts processing store changes.</summary>
    public void Start() => _runner.Start();

    public ValueTask DisposeAsync() => _runner.DisposeAsync();

    // Runs in the background and reports the outcome to the state machine.
    private async Task RunAsync(VolumeCall call)
    {
        string plugin = call.Volume.Spec?.Driver?.Name ?? "";

        // Cancel on leadership loss, or a late call could attach a volume that the next leader has already detached.
        CancellationToken leading = _runner.Leading;
        using var limit = new CancellationTokenSource(_timeout, _runner.Mailbox.Time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, leading);
        Action<IStoreTransaction> write;
        bool isDone = true;
        try
        {
            ControllerPlugin controller = _findPlugin(plugin)
                ?? throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"the leader has no volume plugin {plugin}. Add it to all managers, for example with --volume-plugin."
                );
            write = await CallAsync(controller, call, end.Token);
        }
        catch (Exception e)
        {
            // Record the plugin's error on the volume and let the state machine retry.
            if (leading.IsCancellationRequested)
            {
                return;
            }

            string reason = limit.IsCancellationRequested
                ? $"plugin {plugin} did not respond within {_timeout.TotalSeconds:0.###} s"
                : (e is RpcException rpc ? RpcErrors.ToSwarmException(rpc).Message : e.Message).ReplaceLineEndings(" ");
            string location = call.Action.NodeId.Length > 0 ? $" for node {call.Action.NodeId}" : "";
            LogFailed(_logger, call.Action.Kind, call.Volume.Spec?.Annotations?.Name ?? call.Volume.Id, location, reason);
            isDone = call is { Action.Kind: VolumeActionKind.Create, Volume.PendingDelete: true } && IsFinal(e);
            write = isDone ? tx => VolumeWrites.Remove(tx, call.Volume.Id) : tx => VolumeWrites.SetProblem(tx, call.Action, reason);
        }

        _runner.Post("volume." + NameOf(call.Action.Kind), write, (error, now) =>
            _machine.OnCallCompleted(call, isDone && error is null, now)
        );
    }

    // Returns the transaction that stores the call's result.
    private static async Task<Action<IStoreTransaction>> CallAsync(
        ControllerPlugin plugin,
        VolumeCall call,
        CancellationToken cancellationToken
    )
    {
        switch (call.Action.Kind)
        {
            case VolumeActionKind.Create:
                VolumeInfo info = await plugin.CreateAsync(call, cancellationToken);
                return tx => VolumeWrites.SetCreated(tx, call.Volume.Id, info);
            case VolumeActionKind.Publish:
                IReadOnlyDictionary<string, string> context = await plugin.PublishAsync(call, cancellationToken);
                return tx => VolumeWrites.SetPublished(tx, call.Action, context);
            case VolumeActionKind.Unpublish:
                await plugin.UnpublishAsync(call, cancellationToken);
                return tx => VolumeWrites.SetUnpublished(tx, call.Action);
            default:
                await plugin.DeleteAsync(call, cancellationToken);
                return tx => VolumeWrites.Remove(tx, call.Volume.Id);
        }
    }

    // After any other error, the plugin may still be creating the volume (CSI specification, "Error Scheme").
    private static bool IsFinal(Exception error) =>
        error is RpcException rpc
        && rpc.StatusCode
            is StatusCode.InvalidArgument
                or StatusCode.NotFound
                or StatusCode.OutOfRange
                or StatusCode.AlreadyExists
                or StatusCode.FailedPrecondition
                or StatusCode.PermissionDenied
                or StatusCode.Unauthenticated
                or StatusCode.Unimplemented;

    private static string NameOf(VolumeActionKind kind) => kind.ToString().ToLowerInvariant();

    [LoggerMessage(
        EventId = 290,
        EventName = "VolumeCallFailed",
        Level = LogLevel.Warning,
        Message = "Failed to {Action} volume {Volume}{Location}: {Reason}"
    )]
    private static partial void LogFailed(ILogger logger, VolumeActionKind action, string volume, string location, string reason);
}
