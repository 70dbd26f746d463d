// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Agent.Requests;

/// <summary>Scrapes metrics in the Prometheus text format ("Exposition formats", version 0.0.4). This class is thread-safe.</summary>
internal static class MetricsEndpoint
{
    private const int MaxBytes = 4 << 20;

    /// <summary>Downloads the text served by a metrics endpoint.</summary>
    /// <param name="address">
    /// A URL, or a task endpoint given as ":PORT/PATH" or "/PATH". The latter uses the task's first reported port.
    /// </param>
    /// <param name="task">The status of the task that serves the endpoint, or null for a URL.</param>
    /// <param name="cancellationToken">Cancels the download.</param>
    public static async Task<string> ReadAsync(string address, ClusterTaskStatus? task, CancellationToken cancellationToken)
    {
        Func<SocketsHttpConnectionContext, CancellationToken, ValueTask<Stream>> connect = ConnectToUrlAsync;
        if (task is not null)
        {
            if (!address.StartsWith(':'))
            {
                PortConfig port = task.PortStatus?.Ports.FirstOrDefault()
                    ?? throw new IOException("the task has not reported a port. Add the port to the address, such as :9090/metrics");
                address = $":{(port.TargetPort > 0 ? port.TargetPort : port.PublishedPort)}{address}";
            }

            address = "http://127.0.0.1" + address;
            connect = (context, token) => ConnectAsync(task.Container?.Pid ?? 0, context, token);
        }

        using var handler = new SendOnceHandler(
            new SocketsHttpHandler
            {
                UseProxy = false,
                AllowAutoRedirect = false,
                ConnectCallback = connect,
            }
        );
        using var client = new HttpClient(handler) { MaxResponseContentBufferSize = MaxBytes };
        using HttpResponseMessage response = await client.GetAsync(new Uri(address), cancellationToken);
        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(cancellationToken);
    }

    /// <summary>Sums a metric's samples.</summary>
    /// <param name="metric">The metric name, with optional label filters, such as <c>jobs{queue="mail"}</c>.</param>
    /// <returns>
    /// The sum and whether the metric is a counter. The sum is null if no sample matches and NaN if one is invalid. If any sample is
    /// negative, the first such value is returned instead.
    /// </returns>
    public static (double? Sum, bool IsCounter) Find(string page, string metric)
    {
        string[] parts = metric.TrimEnd('}').Split('{');
        string name = parts[0];
        string[] labels = parts.Length > 1 ? parts[1].Split(',') : [];
        double? sum = null;
        bool isCounter = name.EndsWith("_total", StringComparison.Ordinal);
        string type = $"# TYPE {name} ";
        foreach (ReadOnlySpan<char> text in page.AsSpan().EnumerateLines())
        {
            ReadOnlySpan<char> line = text.Trim();
            if (line.StartsWith(type, StringComparison.Ordinal))
            {
                isCounter = line.EndsWith("counter", StringComparison.Ordinal);
            }
            else if (
                line.Length > name.Length
                && line.StartsWith(name, StringComparison.Ordinal)
                && line[name.Length] is ' ' or '\t' or '{'
                && HasLabels(line, labels)
            )
            {
                // Label values may contain any character, and a timestamp may follow the sample value.
                ReadOnlySpan<char> rest = line[Math.Max(name.Length, line.LastIndexOf('}') + 1)..].TrimStart();
                ReadOnlySpan<char> number = rest.IndexOfAny(' ', '\t') is >= 0 and var end ? rest[..end] : rest;
                double value = number switch
                {
                    "+Inf" or "Inf" => double.PositiveInfinity,
                    "-Inf" => double.NegativeInfinity,
                    _ => double.TryParse(number, NumberStyles.Float, CultureInfo.InvariantCulture, out double parsed) ? parsed : double.NaN,
                };

                // A negative sample indicates an error, so do not let other samples mask it.
                if (sum is not < 0)
                {
                    sum = value < 0 ? value : (sum ?? 0) + value;
                }
            }
        }

        return (sum, isCounter);
    }

    // Quotes inside values are escaped, so a value cannot look like a label.
    private static bool HasLabels(ReadOnlySpan<char> line, string[] labels)
    {
        string text = labels.Length == 0 ? "" : line.ToString();
        return labels.All(label => "{, \t".Any(before => text.Contains(before + label, StringComparison.Ordinal)));
    }

    // Validate addresses at connect time, because a name can resolve differently on each lookup.
    private static async ValueTask<Stream> ConnectToUrlAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        IPAddress[] addresses = await System.Net.Dns.GetHostAddressesAsync(context.DnsEndPoint.Host, cancellationToken);
        if (addresses.Any(ReportedAddress.IsForbidden))
        {
            throw new IOException("managers do not read link-local addresses. Use a different address");
        }

        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        return await OpenAsync(socket, () => socket.ConnectAsync(addresses, context.DnsEndPoint.Port, cancellationToken));
    }

    // Create the socket in the task's network namespace so that the port does not need to be published.
    private static async ValueTask<Stream> ConnectAsync(int pid, SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        string path = $"/proc/{pid}/ns/net";
        bool isSeparate =
            pid > 0 && OperatingSystem.IsLinux() && new FileInfo(path).LinkTarget != new FileInfo("/proc/thread-self/ns/net").LinkTarget;
        Socket socket = isSeparate && OperatingSystem.IsLinux() ? NamespaceThread.RunIn(path, Create) : Create();
        return await OpenAsync(socket, () => socket.ConnectAsync(context.DnsEndPoint, cancellationToken));

        static Socket Create() => new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    }

    private static async ValueTask<Stream> OpenAsync(Socket socket, Func<ValueTask> connect)
    {
        try
        {
            await connect();
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
