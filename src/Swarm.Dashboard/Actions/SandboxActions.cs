// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Rows;

namespace Swarm.Dashboard.Actions;

/// <summary>Plans the removal of runs, sandboxes and warm pools. Thread-safe.</summary>
internal sealed class SandboxActions(SwarmClient client)
{
    private const int MaxVolumes = 10;

    /// <summary>Plans an action without changing anything. Returns null for other kinds of action.</summary>
    public async Task<PlannedAction?> PlanAsync(ActionRequest request, CancellationToken cancellationToken) =>
        request.Kind switch
        {
            "removeSandbox" => await RemoveAsync(request.Id ?? "", cancellationToken),
            "removePool" => RemovePool(
                (await client.Sandboxes.ListPoolsAsync(cancellationToken)).FirstOrDefault(p => p.Name == request.Id) ?? throw Gone("pool")
            ),
            _ => null,
        };

    /// <summary>Names a run, sandbox or workspace in a sentence, such as "workspace 'alice'".</summary>
    public static string NameOf(Sandbox sandbox)
    {
        string kind = sandbox switch
        {
            { IsRun: true } => "run",
            { CanSuspend: true } => "workspace",
            _ => "sandbox",
        };
        return $"{kind} {Quote(sandbox.Id)}";
    }

    private async Task<PlannedAction> RemoveAsync(string id, CancellationToken cancel)
    {
        Sandbox sandbox = await client.Sandboxes.FindAsync(id, cancel) ?? throw Gone("run or sandbox");
        string name = NameOf(sandbox);
        bool isActive = sandbox.Outcome is null && sandbox.State != SandboxState.Suspended;
        string[] volumes =
        [
            .. from volume in await client.Volumes.ListLocalAsync(cancel)
            where volume.Users.Any(user => user.Name == id && user.Kind is not (VolumeUserKind.Service or VolumeUserKind.Pool))
            select volume.Name,
        ];
        string[] kept =
            volumes.Length == 0
                ? []
                :
                [
                    $"Keeps the files in its named {(volumes.Length == 1 ? "volume" : "volumes")} {PhraseFormatter.List(volumes, MaxVolumes)}. "
                        + "To delete them too, run 'swarmctl volume rm' afterward.",
                ];
        string files = volumes.Length == 0 ? "its files and output" : "its output, and its files outside named volumes";
        string effect = isActive ? $"Kills it and deletes {files}." : $"Deletes {files}.";
        string warning = sandbox.IsRun
            ? "This frees its ID, so a caller that retries will run the program again."
            : "This frees its ID, so the application can create a new sandbox in its place.";

        // With its container's task as the version, a confirmation cannot remove a later sandbox that reuses the ID.
        var request = new GetSandboxRequest { Sandbox = new() { Id = id } };
        SandboxInfo info = await ApiCalls.CallAsync(
            new Sandboxes.SandboxesClient(client.Invoker).GetSandboxAsync(request, cancellationToken: cancel)
        );
        var preview = new ActionPreview($"Remove {name}?", "Remove", [effect, .. kept], [warning], [], info.TaskId);
        return new PlannedAction(preview, new SandboxReference { Id = id, TaskId = info.TaskId }, $"Removed {name}.");
    }

    private static PlannedAction RemovePool(SandboxPool pool)
    {
        var preview = new ActionPreview(
            $"Remove pool {Quote(pool.Name)}?",
            "Remove",
            ["Removes its unclaimed instances. Claimed sandboxes keep running."],
            ["New claims fail until the application creates the pool again."],
            [],
            string.Create(CultureInfo.InvariantCulture, $"{pool.Size} {pool.Image}")
        );
        return new PlannedAction(preview, new RemoveSandboxPoolRequest { Name = pool.Name }, $"Removed pool {Quote(pool.Name)}.");
    }

    // Invisible formatting characters, such as a right-to-left override, could disguise one user's ID as another's.
    private static string Quote(string id) =>
        "'" + string.Concat(id.Select(static c => char.GetUnicodeCategory(c) == UnicodeCategory.Format ? '\uFFFD' : c)) + "'";

    private static SwarmException Gone(string kind) => new(SwarmErrorCode.NotFound, $"this {kind} no longer exists");
}
