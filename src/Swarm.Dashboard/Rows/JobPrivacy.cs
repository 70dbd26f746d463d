// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Google.Protobuf;
using Swarm.Core;
using Swarm.Jobs;

namespace Swarm.Dashboard.Rows;

/// <summary>Removes from the data and the errors of jobs what one viewer may not see. Immutable.</summary>
/// <param name="CanRead">True if the viewer may read arguments.</param>
/// <param name="HiddenMembers">The members and headers that nobody sees. Case is ignored.</param>
internal sealed record JobPrivacy(bool CanRead, IEnumerable<string> HiddenMembers)
{
    private const string Hidden = "(hidden)";
    private const string Arrow = " ---> ";

    // The indentation of deeply nested arguments could multiply their size.
    private const int MaxLength = 2 * ClaimLimits.MaxArgumentBytes;

    // The page never reads these texts as markup.
    private static readonly JsonWriterOptions Readable = new()
    {
        Indented = true,
        NewLine = "\n",
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    /// <summary>Gets an error, or only the types of its exceptions. The reasons of the leader begin with no type, and contain no data.</summary>
    public string? Error(string error)
    {
        if (CanRead || error.Split(' ', 2) is not [[.. var outer, ':'], ..])
        {
            return Texts.OrNull(error);
        }

        IEnumerable<string> inner = error.Split(Arrow).Skip(1).Select(static part => part.Split(' ', 2)[0]);
        inner = inner.Where(static word => word.EndsWith("Exception:", StringComparison.Ordinal)).Select(static word => word[..^1]);
        return string.Join(Arrow, inner.Prepend(outer));
    }

    /// <summary>Gets the problem of a schedule, which can quote the error of its job.</summary>
    public string? ScheduleProblem(string problem) =>
        CanRead || problem.Length == 0
            ? Texts.OrNull(problem)
            : "a schedule has a problem. Its text needs the permission to read arguments";

    public string Header(string name, string value) => IsHidden(name) ? Hidden : ForeignText.Clean(value);

    /// <summary>Formats arguments, a result or a checkpoint.</summary>
    /// <returns>Null if it is empty, or the viewer may not read it.</returns>
    public string? Data(ByteString data)
    {
        if (!CanRead || data.IsEmpty)
        {
            return null;
        }

        try
        {
            using var document = JsonDocument.Parse(data.Memory);
            using var text = new MemoryStream();
            using (var writer = new Utf8JsonWriter(text, Readable))
            {
                Write(writer, document.RootElement);
            }

            return ForeignText.CleanLines(ForeignText.Cut(Encoding.UTF8.GetString(text.ToArray()), MaxLength));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // Such a text can still contain a member, for example if its JSON is nested too deeply.
            string text = data.ToStringUtf8();
            return HiddenMembers.Any(name => text.Contains(name, StringComparison.OrdinalIgnoreCase))
                ? Hidden
                : ForeignText.CleanLines(text);
        }
    }

    private bool IsHidden(string name) => HiddenMembers.Contains(name, StringComparer.OrdinalIgnoreCase);

    private void Write(Utf8JsonWriter writer, JsonElement value)
    {
        switch (value.ValueKind)
        {
            case JsonValueKind.Object:
                writer.WriteStartObject();
                foreach (JsonProperty member in value.EnumerateObject())
                {
                    writer.WritePropertyName(member.Name);
                    if (IsHidden(member.Name))
                    {
                        writer.WriteStringValue(Hidden);
                    }
                    else
                    {
                        Write(writer, member.Value);
                    }
                }

                writer.WriteEndObject();
                break;
            case JsonValueKind.Array:
                writer.WriteStartArray();
                foreach (JsonElement item in value.EnumerateArray())
                {
                    Write(writer, item);
                }

                writer.WriteEndArray();
                break;
            default:
                value.WriteTo(writer);
                break;
        }
    }
}
