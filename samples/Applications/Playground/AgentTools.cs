// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Text;
using Microsoft.Extensions.AI;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Playground;

/// <summary>An agent's tools for one conversation. They share a workspace, which is created on first use and kept for a week after the last.</summary>
/// <param name="swarm">The cluster's client.</param>
/// <param name="workspace">What a new workspace runs.</param>
/// <param name="user">The authenticated user. Never let the model choose this or the conversation.</param>
/// <param name="conversation">The conversation's ID, which only has to be unique for this user.</param>
public sealed class AgentTools(SwarmClient swarm, SandboxBuilder workspace, string user, string conversation)
{
    private const string CheckpointName = "checkpoint";
    private const int MaxBytes = 16 * 1024;
    private const int MaxEntries = 100;
    private const int MaxWorkspacesPerUser = 10;
    private const int MaxSeconds = 45; // MCP clients usually give up after a minute.

    private static readonly TimeSpan Retention = TimeSpan.FromDays(7);

    // Keeps concurrent calls from exceeding a user's limit. On several hosts, use a distributed lock.
    private static readonly ConcurrentDictionary<string, SemaphoreSlim> CreationLocks = new();

    private readonly string _id = PrefixOf(user) + conversation;
    private int _lastGeneration = int.MaxValue;

    /// <summary>Creates the tools, for <see cref="ChatOptions.Tools"/> or an MCP server.</summary>
    public IReadOnlyList<AIFunction> CreateFunctions()
    {
        return
        [
            Create(Run, "run_command", $"Runs a shell command in your Linux workspace, for up to {MaxSeconds} seconds."),
            Create(Read, "read_file", $"Reads a text file of up to {MaxBytes} bytes."),
            Create(Write, "write_file", "Creates or replaces a text file and its directory. Paths are literal, so don't use ~."),
            Create(List, "list_files", $"Lists up to {MaxEntries} entries of a directory."),
            Create(Checkpoint, "checkpoint", "Saves all files, in place of the previous checkpoint. Use it before a risky change."),
            Create(Undo, "undo", "Puts all files back as they were at the checkpoint, and stops all processes."),
            Create(Recover, "recover", "Brings a lost workspace back from its last snapshot, without later changes. Ask the user first."),
        ];

        Task<string> Run(string command, int timeoutSeconds = MaxSeconds, CancellationToken stop = default) =>
            UseAsync(box => RunAsync(box, command, timeoutSeconds, stop), stop);
        Task<string> Read(string path, CancellationToken stop) => UseAsync(box => ReadAsync(box, path, stop), stop);
        Task<string> Write(string path, string text, CancellationToken stop) => UseAsync(box => WriteAsync(box, path, text, stop), stop);
        Task<string> List(string path, CancellationToken stop) => UseAsync(box => ListAsync(box, path, stop), stop);
        Task<string> Checkpoint(CancellationToken stop) => UseAsync(box => CheckpointAsync(box, stop), stop);
        Task<string> Undo(CancellationToken stop) => UseAsync(box => UndoAsync(box, stop), stop, restores: true);
        Task<string> Recover(CancellationToken stop) => UseAsync(box => RecoverAsync(box, stop), stop, restores: true);
    }

    /// <summary>Deletes the workspace, its files and its checkpoint, and returns whether the workspace existed.</summary>
    public async Task<bool> RemoveWorkspaceAsync(CancellationToken stop)
    {
        bool existed = await swarm.Sandboxes.RemoveAsync(_id, stop);
        await RemoveAsync(await ListCheckpointsAsync(_id, stop), stop);
        return existed;
    }

    // Escaping keeps one user from spelling another user's ID.
    private static string PrefixOf(string user) => $"workspace/{Uri.EscapeDataString(user)}/";

    // By default, a result would be quoted and escaped as JSON.
    private static AIFunction Create(Delegate tool, string name, string description) =>
        AIFunctionFactory.Create(
            tool,
            new()
            {
                Name = name,
                Description = description,
                MarshalResult = (text, _, _) => new(text),
            }
        );

    private static string Show(RunOutput output) => output.IsTruncated ? $"{output}\n[Truncated. Use grep or tail.]\n" : output.Text;

    private static async Task<string> RunAsync(Sandbox box, string command, int timeoutSeconds, CancellationToken stop)
    {
        var timeout = TimeSpan.FromSeconds(Math.Clamp(timeoutSeconds, 1, MaxSeconds));
        IReadOnlyList<RefusedConnection> earlier = await box.ListRefusedConnectionsAsync(stop);
        RunResult result = await box.ExecAsync(["sh", "-c", command], new() { Timeout = timeout, MaxOutputBytes = MaxBytes }, stop);
        IEnumerable<RefusedConnection> refused = (await box.ListRefusedConnectionsAsync(stop)).Except(earlier).Take(10);
        string notes = string.Concat(refused.Select(r => $"[The network policy refused {r.Host}:{r.Port}: {r.Reason}]\n"));
        return $"{result}\n{notes}{Show(result.StandardOutput)}{Show(result.StandardError)}";
    }

    private static async Task<string> ReadAsync(Sandbox box, string path, CancellationToken stop)
    {
        SandboxFile? file = await box.Files.GetInfoAsync(path, stop);
        if (file?.Kind == TaskFileKind.Directory)
        {
            return "Error: this is a directory. Use list_files.";
        }

        if (file?.Length > MaxBytes)
        {
            return $"Error: the file has {file.Length} bytes. Read parts of it with run_command, using head, sed or grep.";
        }

        using var content = new MemoryStream();
        await box.Files.ReadAsync(path, content, MaxBytes, stop);
        return Encoding.UTF8.GetString(content.ToArray());
    }

    private static async Task<string> WriteAsync(Sandbox box, string path, string text, CancellationToken stop)
    {
        await box.Files.WriteAsync(path, text, stop);
        return "Saved.";
    }

    private static async Task<string> ListAsync(Sandbox box, string path, CancellationToken stop)
    {
        List<SandboxFile> files = await box.Files.ListAsync(path, recursive: false, stop).Take(MaxEntries + 1).ToListAsync(stop);
        IEnumerable<string> lines = files.Take(MaxEntries).Select(f => $"{Path.GetFileName(f.Path)} ({f.Kind}, {f.Length} bytes)\n");
        return string.Concat(lines.Order(StringComparer.Ordinal)) + (files.Count > MaxEntries ? "[Truncated. Use find.]" : "");
    }

    private static async Task<string> RecoverAsync(Sandbox box, CancellationToken stop)
    {
        if (box.State != SandboxState.Lost || box.Protection.Snapshot is not { } latest)
        {
            return "Error: the workspace is not lost, or has no snapshot.";
        }

        await box.RestoreAsync(latest, stop);
        return "The files are back as they were in the last snapshot, and all processes were stopped.";
    }

    // Removing a lost workspace would also delete the snapshot that can bring it back, so that is left to the user.
    private static string DescribeLoss(Sandbox box) =>
        box.Protection.Snapshot is { } latest
            ? $"Error: the workspace is lost. Its last snapshot is {(DateTimeOffset.UtcNow - latest.CreatedAt).TotalMinutes:0} minutes old. "
                + "Ask the user whether to recover that, or to delete the workspace and start over."
            : "Error: the workspace is lost, and has no snapshot. Ask the user to bring its machine back, or to delete the workspace.";

    private async Task<string> CheckpointAsync(Sandbox box, CancellationToken stop)
    {
        DataSnapshot[] earlier = await ListCheckpointsAsync(_id, stop);
        await box.SnapshotAsync(CheckpointName, stop);
        await RemoveAsync(earlier, stop);
        return "Saved a checkpoint.";
    }

    private async Task<string> UndoAsync(Sandbox box, CancellationToken stop)
    {
        if (await ListCheckpointsAsync(_id, stop) is not [.., DataSnapshot checkpoint])
        {
            return "Error: there is no checkpoint.";
        }

        await box.RestoreAsync(checkpoint, stop);
        return "The files are back at the checkpoint, and all processes were stopped.";
    }

    private async Task<DataSnapshot[]> ListCheckpointsAsync(string? id, CancellationToken stop) =>
        [.. (await swarm.Snapshots.ListAsync(id, cancellationToken: stop)).Where(snapshot => snapshot.Name == CheckpointName)];

    private async Task RemoveAsync(IEnumerable<DataSnapshot> checkpoints, CancellationToken stop)
    {
        foreach (DataSnapshot checkpoint in checkpoints)
        {
            await swarm.Snapshots.RemoveAsync(checkpoint.Id, stop);
        }
    }

    // Errors are returned as results, because chat clients and MCP servers hide an exception's message from the model.
    private async Task<string> UseAsync(Func<Sandbox, Task<string>> tool, CancellationToken stop, bool restores = false)
    {
        Sandbox? box = null;
        string result;
        int generation = 0;
        bool isOpen = false;
        try
        {
            box = await swarm.Sandboxes.FindAsync(_id, stop);
            generation = Math.Min(box?.Generation ?? 0, _lastGeneration);
            box ??= await CreateWorkspaceAsync(stop);
            if (!restores || box.State != SandboxState.Lost)
            {
                await box.WaitUntilReadyAsync(stop);
                await box.ExtendAsync(Retention, stop); // In case its spec or its pool has a lifetime.
            }

            isOpen = true;
            result = await tool(box);
        }
        catch (SandboxStoppedException) when (box?.State == SandboxState.Lost)
        {
            return DescribeLoss(box);
        }
        catch (SandboxStoppedException e) when (box is { Generation: 0 })
        {
            await box.RemoveAsync(stop); // It has never started, so it has no files, and it would block the next attempt.
            return $"Error: {e.Message}";
        }
        catch (SwarmException e) when (!isOpen && e.Code == SwarmErrorCode.PermissionDenied)
        {
            throw; // Only the application can fix its credentials.
        }
        catch (Exception e) when (e is SwarmException or ArgumentException)
        {
            result = $"Error: {e.Message}";
        }

        _lastGeneration = box?.Generation ?? _lastGeneration;
        if (box is null || box.Generation == generation || restores)
        {
            return result;
        }

        return (generation == 0 ? "[This is a new workspace.]\n" : "[Restarted: files were kept, but processes were not.]\n") + result;
    }

    private async Task<Sandbox> CreateWorkspaceAsync(CancellationToken stop)
    {
        SemaphoreSlim creating = CreationLocks.GetOrAdd(user, _ => new SemaphoreSlim(1));
        await creating.WaitAsync(stop);
        try
        {
            HashSet<string> owned = await swarm
                .Sandboxes.ListAsync(new() { Labels = { ["user"] = user } }, stop)
                .Select(box => box.Id)
                .ToHashSetAsync(cancellationToken: stop);
            owned.Add(_id);
            if (owned.Count > MaxWorkspacesPerUser)
            {
                string message = $"the user already has {MaxWorkspacesPerUser} workspaces. Ask them to delete one";
                throw new SwarmException(SwarmErrorCode.ResourceExhausted, message);
            }

            // A snapshot outlives its workspace, so the checkpoints of this user's expired ones would pile up.
            IEnumerable<DataSnapshot> orphans = (await ListCheckpointsAsync(id: null, stop)).Where(checkpoint =>
                checkpoint.SandboxId is { } id && id.StartsWith(PrefixOf(user), StringComparison.Ordinal) && !owned.Contains(id)
            );
            await RemoveAsync(orphans, stop);
            return await swarm.Sandboxes.GetOrCreateAsync(_id, workspace.Label("user", user).ExpireWhenIdle(Retention), stop);
        }
        finally
        {
            creating.Release();
        }
    }
}
