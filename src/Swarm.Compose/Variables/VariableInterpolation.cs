// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>Replaces variables in a text. The Compose specification defines the operators.</summary>
/// <remarks>
/// <c>$NAME</c> and <c>${NAME}</c> are the value. After the name, an operator can follow: <c>-</c> and a default, <c>+</c> and a replacement
/// for a variable that is set, or <c>?</c> and an error. With a colon before the operator, an empty value counts as missing. The text after
/// an operator can contain variables. <c>$$</c> is a dollar sign.
/// </remarks>
/// <param name="at">The place of the text, for error messages.</param>
/// <param name="find">Gets the value of a variable. Null if it is not set.</param>
/// <param name="report">Receives each variable that is not set and has no operator. An empty text replaces it.</param>
internal sealed class VariableInterpolation(ComposePosition at, Func<string, string?> find, Action<string> report)
{
    // Each level of nested variables needs memory on the stack.
    private const int MaxDepth = 20;

    // A text can be a complete file.
    private const int MaxQuote = 80;

    /// <summary>Replaces all variables.</summary>
    /// <returns>The text with the values.</returns>
    /// <exception cref="SwarmException">The text is not valid, or a required variable has no value.</exception>
    public string Expand(string text) => Expand(text, 0);

    private string Expand(string text, int depth)
    {
        Require(depth <= MaxDepth, text);
        var result = new StringBuilder();
        int next = 0;
        while (text.IndexOf('$', next) is >= 0 and var dollar)
        {
            result.Append(text, next, dollar - next);
            int start = dollar + 1;
            Require(start < text.Length, text);
            switch (text[start])
            {
                case '$':
                    result.Append('$');
                    next = start + 1;
                    break;
                case '{':
                    int end = FindEnd(text, start + 1);
                    result.Append(Evaluate(text[(start + 1)..end], depth));
                    next = end + 1;
                    break;
                default:
                    int length = GetNameLength(text.AsSpan(start));
                    Require(length > 0, text);
                    result.Append(Get(text.Substring(start, length)));
                    next = start + length;
                    break;
            }
        }

        return result.Append(text, next, text.Length - next).ToString();
    }

    // Finds the closing brace. The text after an operator can contain other variables with braces.
    private int FindEnd(string text, int start)
    {
        int open = 1;
        for (int i = start; i < text.Length; i++)
        {
            if (text[i] == '$' && i + 1 < text.Length && text[i + 1] is '$' or '{')
            {
                open += text[++i] == '{' ? 1 : 0;
            }
            else if (text[i] == '}' && --open == 0)
            {
                return i;
            }
        }

        throw Reject(text);
    }

    private string Evaluate(string expression, int depth)
    {
        int length = GetNameLength(expression);
        Require(length > 0, $"${{{expression}}}");
        string name = expression[..length];
        string rest = expression[length..];
        if (rest.Length == 0)
        {
            return Get(name);
        }

        bool needsText = rest[0] == ':';
        string operation = needsText ? rest[1..] : rest;
        Require(operation.Length > 0, $"${{{expression}}}");
        string word = operation[1..];
        string? value = find(name);
        bool hasValue = needsText ? !string.IsNullOrEmpty(value) : value is not null;
        switch (operation[0])
        {
            case '-':
                return hasValue ? value! : Expand(word, depth + 1);
            case '+':
                return hasValue ? Expand(word, depth + 1) : "";
            case '?' when hasValue:
                return value!;
            case '?':
                string message = Expand(word, depth + 1);
                throw ComposeRules.Variable.Rejection(at, name, message.Length > 0 ? $": {message}" : "");
            default:
                throw Reject($"${{{expression}}}");
        }
    }

    private string Get(string name)
    {
        if (find(name) is { } value)
        {
            return value;
        }

        report(name);
        return "";
    }

    private static int GetNameLength(ReadOnlySpan<char> text)
    {
        int length = 0;
        while (
            length < text.Length
            && (char.IsAsciiLetter(text[length]) || text[length] == '_' || (length > 0 && char.IsAsciiDigit(text[length])))
        )
        {
            length++;
        }

        return length;
    }

    private void Require(bool isValid, string text)
    {
        if (!isValid)
        {
            throw Reject(text);
        }
    }

    private SwarmException Reject(string text) =>
        ComposeRules.Template.Rejection(at, text.Length > MaxQuote ? text[..MaxQuote] + "…" : text);
}
