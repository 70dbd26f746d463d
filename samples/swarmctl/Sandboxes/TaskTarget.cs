// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>A sandbox or task specified on the command line. An exact sandbox ID match takes precedence.</summary>
internal sealed record TaskTarget(string TaskId, Sandbox? Sandbox)
{
    public const string Help = "a sandbox ID, a task ID, a task name such as web.2, or a service";

    public static async Task<TaskTarget> FindAsync(Invocation run, string reference)
    {
        try
        {
            if (await run.Client.Sandboxes.FindAsync(reference, run.Cancellation) is { } sandbox)
            {
                return new TaskTarget(sandbox.TaskId, sandbox);
            }
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.Unimplemented)
        {
            // The cluster doesn't support sandboxes, so look for a task instead.
        }

        try
        {
            // A mistyped or expired sandbox ID must not match the start of another user's task ID.
            Api.Objects.ClusterTask task = await ExecCommand.FindTaskAsync(run, reference);
            return task.ServiceId.Length > 0 || task.Id == reference
                ? new TaskTarget(task.Id, null)
                : throw new SwarmException(SwarmErrorCode.NotFound, $"task {task.Id} requires its full ID");
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
        {
            throw new SwarmException(e.Code, $"no sandbox, task or service matches '{reference}'", e);
        }
    }

    public static string CheckPath(string path)
    {
        Cli.Require(path.Length > 0 && !path.Split('/').Contains(".."), $"the remote path '{path}' must not be empty or contain '..'");
        return path;
    }

    public static Task WarnAboutSkippedAsync(Invocation run, IReadOnlyDictionary<string, string> files) =>
        run.WarnAsync(files.Select(static file => UntrustedText.Sanitize($"skipped '{file.Key}': {file.Value}")));
}
