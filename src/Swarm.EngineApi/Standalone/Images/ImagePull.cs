// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.Json.Nodes;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Images;

/// <summary>
/// Pulls an image on all engines concurrently. Only one pull has to succeed, because <see cref="ImageCopy"/> can supply the other engines.
/// </summary>
internal static class ImagePull
{
    /// <summary>Handles <c>POST /images/create</c> requests that name an image.</summary>
    public static async Task PullAsync(StandaloneCluster cluster, EngineRequest request)
    {
        LongRunningRequest.RemoveLimits(request.Http);
        using var output = new Output(request);
        var call = new EngineCall(HttpMethod.Post, "/images/create" + request.Http.Request.QueryString)
        {
            Version = request.Version,
            RegistryCredentials = request.Http.Request.Headers["X-Registry-Auth"].ToString(),
        };
        (PullProgress Progress, EngineApiException? Error)[] pulls = await Task.WhenAll(
            cluster.GetReady().Select(member => PullAsync(member, call, output, request.Aborted))
        );
        if (!request.Http.Response.HasStarted && Array.Find(pulls, static p => p.Error is not null).Error is { } first)
        {
            // Nothing has been streamed yet, so a regular error response is still possible.
            throw first;
        }

        foreach ((PullProgress progress, EngineApiException? error) in pulls)
        {
            if (error is not null)
            {
                await output.WriteAsync(progress.Fail(error.Message));
            }
        }

        if (pulls.All(static p => p.Progress.Error.Length > 0))
        {
            string error = pulls[0].Progress.Error;
            await output.WriteAsync(
                new JsonObject
                {
                    ["errorDetail"] = new JsonObject { ["message"] = error },
                    ["error"] = error,
                }
            );
        }
    }

    private static async Task<(PullProgress Progress, EngineApiException? Error)> PullAsync(
        EngineMember member,
        EngineCall call,
        Output output,
        CancellationToken cancellationToken
    )
    {
        var progress = new PullProgress(member.Details!);
        try
        {
            using var reader = new StreamReader(await member.Client.OpenStreamAsync(call, Timeout.InfiniteTimeSpan, cancellationToken));
            while (await reader.ReadLineAsync(cancellationToken) is { } line)
            {
                if (progress.Read(JsonFields.Parse(Encoding.UTF8.GetBytes(line))) is { } change)
                {
                    await output.WriteAsync(change);
                }
            }

            return (progress, null);
        }
        catch (EngineApiException e)
        {
            return (progress, e);
        }
        catch (Exception e) when (EngineLink.IsConnectionError(e) && !cancellationToken.IsCancellationRequested)
        {
            return (progress, EngineApiException.Unavailable($"the connection was lost: {e.Message}"));
        }
    }

    // Serializes concurrent writes from multiple engines.
    private sealed class Output(EngineRequest request) : IDisposable
    {
        private readonly SemaphoreSlim _writeLock = new(1);

        public async Task WriteAsync(JsonObject line)
        {
            await _writeLock.WaitAsync(request.Aborted);
            try
            {
                if (!request.Http.Response.HasStarted)
                {
                    request.Http.Response.ContentType = EngineJson.ContentType;
                }

                await request.Http.Response.Body.WriteAsync(JsonFields.Write(line), request.Aborted);
                await request.Http.Response.Body.FlushAsync(request.Aborted);
            }
            finally
            {
                _writeLock.Release();
            }
        }

        public void Dispose() => _writeLock.Dispose();
    }
}

/// <summary>Aggregates an engine's pull progress so that the client shows one line per engine. This class is not thread-safe.</summary>
internal sealed class PullProgress(EngineDetails engine)
{
    private readonly Dictionary<string, (long Current, long Total)> _layers = new(StringComparer.Ordinal);
    private long _percentage = -1;

    /// <summary>Gets the error message if the pull failed, or an empty string.</summary>
    public string Error { get; private set; } = "";

    /// <summary>Processes a progress line from the engine.</summary>
    /// <returns>The line to send to the client, or null if there is nothing new to show.</returns>
    public JsonObject? Read(JsonNode? line)
    {
        if (line.GetText("error") is { Length: > 0 } error)
        {
            return Fail(error);
        }

        string layer = line.GetText("id");
        JsonNode? progress = line.Get("progressDetail");
        if (line.GetText("status") == "Downloading" && progress.GetNumber("total") is > 0 and var total)
        {
            _layers[layer] = (progress.GetNumber("current"), total);
            return ShowDownload();
        }

        // Forward only the lines that report the image name, digest and result.
        return layer.Length == 0 || line.GetText("status").StartsWith("Pulling from", StringComparison.Ordinal)
            ? Show(line.GetText("status"))
            : null;
    }

    /// <summary>Marks the pull as failed.</summary>
    /// <returns>The line to send to the client.</returns>
    public JsonObject Fail(string error)
    {
        Error = error;
        return Show($"Failed: {error}");
    }

    // Engines send many updates per second. Forward only those that change the percentage.
    private JsonObject? ShowDownload()
    {
        long current = _layers.Values.Sum(static l => l.Current);
        long total = _layers.Values.Sum(static l => l.Total);
        long percentage = 100 * current / total;
        if (percentage == _percentage)
        {
            return null;
        }

        _percentage = percentage;
        JsonObject line = Show("Downloading");
        line["progressDetail"] = new JsonObject { ["current"] = current, ["total"] = total };
        return line;
    }

    private JsonObject Show(string status) => new() { ["status"] = status, ["id"] = engine.Name };
}
