// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Images;

/// <summary>
/// Summarizes the progress of one engine that pulls an image, so that the client shows one line for each engine. Not thread-safe.
/// </summary>
/// <param name="engine">The engine.</param>
internal sealed class PullProgress(EngineDetails engine)
{
    private readonly Dictionary<string, (long Current, long Total)> _layers = new(StringComparer.Ordinal);
    private long _percentage = -1;

    /// <summary>Gets the error that ended the pull. Empty if there is none.</summary>
    public string Error { get; private set; } = "";

    /// <summary>Reads a line of the engine.</summary>
    /// <param name="line">The line.</param>
    /// <returns>The line for the client. Null if nothing changed that the client must show.</returns>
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

        // The lines without progress are the name of the image, its digest and the result.
        return layer.Length == 0 || line.GetText("status").StartsWith("Pulling from", StringComparison.Ordinal)
            ? Show(line.GetText("status"))
            : null;
    }

    /// <summary>Ends the pull with an error.</summary>
    /// <returns>The line for the client.</returns>
    public JsonObject Fail(string error)
    {
        Error = error;
        return Show($"Failed: {error}");
    }

    // Engines send many lines each second. The client needs only those that change a number.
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
