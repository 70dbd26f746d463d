// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net.WebSockets;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using Swarm.Dashboard.Contract;

namespace Swarm.Dashboard.Shell;

/// <summary>Bridges a browser WebSocket to a process running in a task. Not thread-safe.</summary>
internal sealed class ShellConnection(WebSocket socket, TimeProvider time)
{
    private const int BufferBytes = 16 * 1024;

    // Browsers normally complete the close handshake immediately.
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(5);

    private string? _error;

    /// <summary>Runs a process until it exits, or stops it if the browser disconnects.</summary>
    /// <returns>A task that completes when the connection is closed.</returns>
    public async Task RunAsync(Func<CancellationToken, Task<TaskExec>> start, CancellationToken stop)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);

        // Canceling a read aborts the WebSocket, so do it only if the browser never completes the close handshake.
        using var abandon = new CancellationTokenSource();
        int? exitCode = null;
        Task input = Task.CompletedTask;
        try
        {
            await using TaskExec exec = await start(end.Token);
            input = ReceiveAsync(exec, end, abandon.Token);
            await foreach (ExecChunk output in exec.ReadOutputAsync(end.Token))
            {
                await socket.SendAsync(output.Data, WebSocketMessageType.Binary, endOfMessage: true, end.Token);
            }

            exitCode = exec.ExitCode;
        }
        catch (Exception) when (end.IsCancellationRequested)
        {
            _error ??= "the connection was closed, so the shell was stopped. Open a new shell";
        }
        catch (Exception e) when (e is SwarmException or WebSocketException)
        {
            _error = e.Message;
        }

        await CloseAsync(new ShellEnd(exitCode, exitCode is null ? _error : null), isReading: !input.IsCompleted);
        abandon.CancelAfter(CloseTimeout);
        await input;
    }

    private async Task CloseAsync(ShellEnd result, bool isReading)
    {
        // Use a fresh token, since the shell's may already be canceled.
        using var limit = new CancellationTokenSource(CloseTimeout, time);
        try
        {
            byte[] text = JsonSerializer.SerializeToUtf8Bytes(result, DashboardJson.Default.ShellEnd);
            await socket.SendAsync(text.AsMemory(), WebSocketMessageType.Text, endOfMessage: true, limit.Token);

            // If the receive loop isn't running, wait for the close handshake here so that the browser gets the message.
            await (
                isReading
                    ? socket.CloseOutputAsync(WebSocketCloseStatus.NormalClosure, null, limit.Token)
                    : socket.CloseAsync(WebSocketCloseStatus.NormalClosure, null, limit.Token)
            );
        }
        catch (Exception e) when (e is WebSocketException or OperationCanceledException or ObjectDisposedException or IOException)
        {
            // The browser disconnected.
        }
    }

    // Reads until the browser closes the socket, even after the process exits. Never throws.
    private async Task ReceiveAsync(TaskExec exec, CancellationTokenSource end, CancellationToken abandon)
    {
        byte[] buffer = new byte[BufferBytes];
        try
        {
            while (await socket.ReceiveAsync(buffer.AsMemory(), abandon) is { MessageType: not WebSocketMessageType.Close } message)
            {
                if (!end.IsCancellationRequested)
                {
                    await ProcessAsync(exec, message.MessageType, buffer.AsMemory(0, message.Count), end);
                }
            }
        }
        catch (Exception e) when (e is WebSocketException or OperationCanceledException or ObjectDisposedException or IOException)
        {
            // The browser disconnected.
        }

        await end.CancelAsync();
    }

    private async Task ProcessAsync(TaskExec exec, WebSocketMessageType type, Memory<byte> data, CancellationTokenSource end)
    {
        try
        {
            if (type == WebSocketMessageType.Binary)
            {
                await exec.WriteInputAsync(data, end.Token);
                return;
            }

            ShellSize? size = JsonSerializer.Deserialize(data.Span, DashboardJson.Default.ShellSize);
            await exec.ResizeAsync(ShellRequest.CreateSize(size?.Columns ?? 0, size?.Rows ?? 0), end.Token);
        }
        catch (OperationCanceledException)
        {
            // The process has exited.
        }
        catch (Exception e) when (e is JsonException or SwarmException)
        {
            _error = $"the page sent an invalid message: {e.Message}";
            await end.CancelAsync();
        }
    }
}

/// <summary>A shell's command and terminal size. Immutable.</summary>
/// <param name="Command">The program and its arguments.</param>
/// <param name="Size">The size of the terminal.</param>
internal sealed record ShellRequest(IReadOnlyList<string> Command, TerminalSize Size)
{
    private const string DefaultShellCommand = "if command -v bash >/dev/null 2>&1; then exec bash; else exec sh; fi";
    private const int MaxSize = 1_000;

    /// <summary>Parses the shell options from the query string.</summary>
    /// <exception cref="SwarmException">InvalidArgument: a number is not valid.</exception>
    public static ShellRequest Read(IQueryCollection query)
    {
        string command = query["command"].ToString();
        return new ShellRequest(
            ["/bin/sh", "-c", command.Length > 0 ? command : DefaultShellCommand],
            CreateSize(ReadNumber(query, "columns", 80), ReadNumber(query, "rows", 24))
        );
    }

    /// <summary>Validates and creates a terminal size.</summary>
    /// <exception cref="SwarmException">InvalidArgument: a number is out of range.</exception>
    public static TerminalSize CreateSize(int columns, int rows) =>
        columns is >= 1 and <= MaxSize && rows is >= 1 and <= MaxSize
            ? new TerminalSize { Columns = (uint)columns, Rows = (uint)rows }
            : throw new SwarmException(SwarmErrorCode.InvalidArgument, $"terminal columns and rows must be from 1 to {MaxSize}");

    private static int ReadNumber(IQueryCollection query, string name, int otherwise)
    {
        if (query[name].ToString() is not { Length: > 0 } text)
        {
            return otherwise;
        }

        if (int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number))
        {
            return number;
        }

        throw new SwarmException(SwarmErrorCode.InvalidArgument, $"'{name}' must be a number");
    }
}
