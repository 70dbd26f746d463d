// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Exec;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker;

/// <summary>
/// Sends a run's standard input. The engine closes it for good when its first connection closes, so that connection is opened only after
/// the start, and only once the attempt has been recorded.
/// </summary>
internal sealed class RunInput(InputProgress saved, Func<InputProgress, Task<bool>> save)
{
    private bool _hasBegun = saved != InputProgress.Unsent;
    private volatile bool _isLost = saved == InputProgress.Sending;
    private volatile ExecConnection? _connection;

    public ReadOnlyMemory<byte> Data { get; set; }

    /// <summary>Gets whether the program may have seen end-of-file too early.</summary>
    public bool IsLost => _isLost;

    public async Task BeginAsync(DockerServices services, TaskContainer container, CancellationToken stop)
    {
        if (!_hasBegun && !Data.IsEmpty)
        {
            if (!await save(InputProgress.Sending).WaitAsync(stop))
            {
                throw new OperationCanceledException();
            }

            // Even a failed attempt may have reached the engine.
            _hasBegun = true;
            _isLost = true;
            ExecConnection connection = await ExecConnection.AttachAsync(services.Access, container.Id!, "stdin=1", CancellationToken.None);
            _connection = connection;
            _isLost = false;
            _ = DiscardOutputAsync(connection);
            _ = await ExecConnection.IsBufferedAsync(SendAsync(connection, container), Data.Length, services.Time);
        }

        Data = default;
    }

    public void Close() => _connection?.Dispose();

    // Podman sends the output to every connection, whichever streams it asked for, and blocks the program if one does not read.
    private static async Task DiscardOutputAsync(ExecConnection connection)
    {
        try
        {
            while (await connection.ReadAsync(CancellationToken.None) is not null)
            {
                // The run's own attachment receives the same bytes.
            }
        }
        catch (Exception e) when (e is SwarmException or OperationCanceledException)
        {
            // The sender notices a broken connection if it matters.
        }
    }

    private async Task<bool> SendAsync(ExecConnection connection, TaskContainer container)
    {
        if (await connection.SendInputAsync(Data))
        {
            return await save(InputProgress.Sent);
        }

        try
        {
            // A program is free to exit without reading its input.
            _isLost = !container.HasExited && await container.FindAsync(CancellationToken.None) is { State.Running: true };
        }
        catch (SwarmException)
        {
            _isLost = true;
        }

        return false;
    }
}
