// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Text;
using Swarm.Networking;

/// <summary>The server that runs behind the virtual address, and a client for it.</summary>
internal static class Replica
{
    private const int Port = 80;
    private static readonly TimeSpan s_limit = TimeSpan.FromSeconds(20);

    /// <summary>Sends the name to each client that connects, until the process is killed.</summary>
    public static int Serve(string name)
    {
        using var listener = new TcpListener(IPAddress.Any, Port);
        listener.Start();
        while (true)
        {
            using Socket client = listener.AcceptSocket();
            client.Send(Encoding.UTF8.GetBytes(name));
        }
    }

    /// <summary>Connects repeatedly and counts the responses from each server.</summary>
    public static async Task<Dictionary<string, int>> CountResponsesAsync(NetworkNamespace from, IPAddress address, int times)
    {
        var answers = new Dictionary<string, int>(StringComparer.Ordinal);
        using var limit = new CancellationTokenSource(s_limit);
        byte[] name = new byte[100];
        while (answers.Values.Sum() < times)
        {
            using Socket socket = from.Run(static () => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
            try
            {
                await socket.ConnectAsync(address, Port, limit.Token);
                int length = await socket.ReceiveAsync(name, limit.Token);
                string answer = Encoding.UTF8.GetString(name, 0, length);
                answers[answer] = answers.GetValueOrDefault(answer) + 1;
            }
            catch (SocketException) when (!limit.IsCancellationRequested)
            {
                // One of the servers isn't listening yet. Restart the count.
                answers.Clear();
            }
        }

        return answers;
    }
}
