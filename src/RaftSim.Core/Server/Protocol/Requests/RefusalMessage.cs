namespace RaftSim.Server;

/// <summary>Sanitizes a refusal message. It may quote an exception of the state machine, which may quote the request.</summary>
internal static class RefusalMessage
{
    // How many characters are kept at each end of a long message.
    private const int EndLength = 550;

    /// <summary>Returns one line without control characters. A long message is truncated in the middle.</summary>
    public static string OneLine(string text)
    {
        if (text.Length > (2 * EndLength) + 1)
        {
            int head = char.IsLowSurrogate(text[EndLength]) ? EndLength - 1 : EndLength;
            int tail = char.IsLowSurrogate(text[^EndLength]) ? EndLength - 1 : EndLength;
            text = $"{text[..head]}…{text[^tail..]}";
        }

        return string.Concat(text.ReplaceLineEndings(" ").Select(static letter => char.IsControl(letter) ? ' ' : letter));
    }
}
